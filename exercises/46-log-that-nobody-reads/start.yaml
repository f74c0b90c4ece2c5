apiVersion: apps/v1
kind: Deployment
metadata:
  name: register
spec:
  replicas: 1
  minReadySeconds: 10
  selector:
    matchLabels: {app: register}
  template:
    metadata:
      labels: {app: register}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: register
          image: busybox:1.36
          command: [sh, -c, while true; do echo sold one ticket at $(date +%T) >> /logs/sales.log; sleep 10; done]
          volumeMounts:
            - name: logs
              mountPath: /logs
      volumes:
        - name: logs
          emptyDir: {}
