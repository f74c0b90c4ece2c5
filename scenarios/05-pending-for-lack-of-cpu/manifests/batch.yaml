apiVersion: apps/v1
kind: Deployment
metadata:
  name: batch
spec:
  replicas: 5
  strategy:
    type: Recreate  # kubesim: ${strategy}
  selector:
    matchLabels:
      app: batch
  template:
    metadata:
      labels:
        app: batch
    spec:
      containers:
        - name: worker
          image: busybox:1.36
          command: ["sleep", "infinity"]
          resources:
            requests:
              cpu: 800m
              memory: 128Mi
