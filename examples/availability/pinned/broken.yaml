# The node selector allows only one node.
#   kubesim test app broken.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: report}
spec:
  replicas: 2
  selector: {matchLabels: {app: report}}
  template:
    metadata:
      labels: {app: report}
    spec:
      nodeSelector: {kubernetes.io/hostname: node-1}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: report}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: report
          image: example.com/report:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: report}
spec:
  selector: {app: report}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: report}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: report}}
