# The PodDisruptionBudget protects the quorum.
#   kubesim test app fixed.yaml --quorum store
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  replicas: 3
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata:
      labels: {app: store}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: store}}
      containers:
        - name: store
          image: example.com/store:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}, initialDelaySeconds: 90}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec:
  selector: {app: store}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: store}
spec:
  minAvailable: 2
  selector: {matchLabels: {app: store}}
