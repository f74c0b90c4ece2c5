apiVersion: apps/v1
kind: Deployment
metadata:
  name: painter
spec:
  selector:
    matchLabels:
      app: painter
  template:
    metadata:
      labels:
        app: painter
    spec:
      containers:
        - name: painter
          image: busybox:1.37
          command: ["sh", "-c", "while true; do echo painting it $COLOR; sleep 10; done"]
          env:
            - name: COLOR
              valueFrom:
                configMapKeyRef:
                  name: settings
                  key: color
                  # kubesim: optional: ${optional}
