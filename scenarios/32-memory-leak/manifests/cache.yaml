apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache
spec:
  replicas: 1
  selector:
    matchLabels:
      app: cache
  template:
    metadata:
      labels:
        app: cache
    spec:
      containers:
        - name: cache
          image: example.com/cache:1
          resources:
            requests:
              memory: 48Mi
            limits:
              memory: 96Mi  # kubesim: ${limit}
