apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: agent
spec:
  # kubesim: updateStrategy: {rollingUpdate: {maxSurge: ${maxSurge}, maxUnavailable: ${maxUnavailable}}}
  selector:
    matchLabels: {app: agent}
  template:
    metadata:
      labels: {app: agent}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: agent
          image: example.com/agent:1
          readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 1}  # kubesim: ${probe}
