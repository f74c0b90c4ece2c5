apiVersion: apps/v1
kind: Deployment
metadata:
  name: graceful
spec:
  replicas: 3
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app: graceful}
  template:
    metadata:
      labels: {app: graceful}
    spec:
      containers:
        - name: web
          image: nginx:1.26
          ports: [{containerPort: 80}]
          lifecycle:
            preStop:
              sleep: {seconds: 5}  # kubesim: {seconds: ${sleep}}
---
apiVersion: v1
kind: Service
metadata:
  name: graceful
spec:
  selector: {app: graceful}
  ports: [{port: 80}]
