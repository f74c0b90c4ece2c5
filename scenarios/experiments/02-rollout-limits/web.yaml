apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 4
  strategy:
    rollingUpdate:
      maxSurge: 1  # kubesim: ${surge}
      maxUnavailable: 1  # kubesim: ${unavailable}
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
        - name: web
          image: example.com/web:1
          ports: [{containerPort: 80}]
          resources:
            requests: {cpu: 200m}
            limits: {cpu: 200m}
          lifecycle:  # Without this hook, the requests that a terminating Pod has queued would fail.
            preStop: {sleep: {seconds: 2}}
          # kubesim: readinessProbe: ${probe}
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports: [{port: 80}]
