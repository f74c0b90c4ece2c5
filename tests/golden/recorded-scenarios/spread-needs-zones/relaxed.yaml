apiVersion: apps/v1
kind: Deployment
metadata: {name: relaxed}
spec:
  replicas: 3
  selector:
    matchLabels: {app: relaxed}
  template:
    metadata:
      labels: {app: relaxed}
    spec:
      terminationGracePeriodSeconds: 2
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: relaxed}}
      containers:
        - name: relaxed
          image: busybox:1.36
          command: [sleep, "3600"]
          resources:
            requests: {cpu: 50m, memory: 16Mi}
