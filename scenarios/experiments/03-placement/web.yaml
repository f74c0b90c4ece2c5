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
      # kubesim: affinity: ${rule}
      containers:
        - name: web
          image: example.com/web:1
          ports: [{containerPort: 80}]
          resources:
            requests: {cpu: 300m, memory: 600Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports: [{port: 80}]
