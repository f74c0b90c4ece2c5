apiVersion: apps/v1
kind: Deployment
metadata:
  name: dictionary
spec:
  selector:
    matchLabels: {app: dictionary}
  template:
    metadata:
      labels: {app: dictionary}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: dictionary
          image: busybox:1.36
          command: [sh, -c, "sleep 40; touch /tmp/loaded; sleep infinity"]  # Simulates a slow start.
          livenessProbe:
            exec:
              command: [cat, /tmp/loaded]
            periodSeconds: 5
            # kubesim: initialDelaySeconds: ${initialDelay}
