# The PodDisruptionBudget makes each drain wait for the previous replacement.
#   kubesim test app fixed.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: billing}
spec:
  replicas: 2
  selector: {matchLabels: {app: billing}}
  template:
    metadata:
      labels: {app: billing}
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: billing}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: billing
          image: example.com/billing:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}, initialDelaySeconds: 90}
---
apiVersion: v1
kind: Service
metadata: {name: billing}
spec:
  selector: {app: billing}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: billing}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: billing}}
