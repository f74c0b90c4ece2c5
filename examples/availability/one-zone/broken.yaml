# The Pods are spread over nodes, but not over zones, so both can end up in the zone that fails.
#   kubesim test app broken.yaml --nodes 4 --zones 2
apiVersion: apps/v1
kind: Deployment
metadata: {name: auth}
spec:
  replicas: 2
  selector: {matchLabels: {app: auth}}
  template:
    metadata:
      labels: {app: auth}
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: auth}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: auth
          image: example.com/auth:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: auth}
spec:
  selector: {app: auth}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: auth}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: auth}}
