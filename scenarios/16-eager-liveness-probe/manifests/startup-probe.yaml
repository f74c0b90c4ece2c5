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
          command: [sh, -c, "sleep 40; touch /tmp/loaded; sleep infinity"]
          startupProbe:  # The liveness probe starts after this probe succeeds.
            exec:
              command: [cat, /tmp/loaded]
            periodSeconds: 5
            failureThreshold: 24
          livenessProbe:
            exec:
              command: [cat, /tmp/loaded]
            periodSeconds: 5
