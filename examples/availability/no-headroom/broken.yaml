# The replicas fill the cluster, so an evicted Pod fits on no other node.
#   kubesim test app broken.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: render}
spec:
  replicas: 3
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector: {matchLabels: {app: render}}
  template:
    metadata:
      labels: {app: render}
    spec:
      containers:
        - name: render
          image: example.com/render:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
          resources: {requests: {cpu: 3}}
---
apiVersion: v1
kind: Service
metadata: {name: render}
spec:
  selector: {app: render}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: render}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: render}}
