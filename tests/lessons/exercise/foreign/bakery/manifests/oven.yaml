apiVersion: apps/v1
kind: Deployment
metadata:
  name: oven
spec:
  replicas: 2
  selector:
    matchLabels: {app: oven}
  template:
    metadata:
      labels: {app: oven}
    spec:
      containers:
        - name: oven
          image: nginx:no-such-oven
