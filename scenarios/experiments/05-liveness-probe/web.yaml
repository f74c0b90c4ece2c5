apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 1
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
        - name: web
          image: example.com/web:hung  # kubesim: example.com/web:${case}
          ports: [{containerPort: 80}]
          startupProbe:
            httpGet: {port: 80}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {port: 80}
            timeoutSeconds: 1  # kubesim: ${timeout}
            periodSeconds: 10  # kubesim: ${period}
            failureThreshold: 3  # kubesim: ${threshold}
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports: [{port: 80}]
