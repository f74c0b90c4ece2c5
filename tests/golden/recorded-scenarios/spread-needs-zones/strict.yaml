apiVersion: apps/v1
kind: Deployment
metadata: {name: strict}
spec:
  replicas: 5
  selector:
    matchLabels: {app: strict}
  template:
    metadata:
      labels: {app: strict}
    spec:
      terminationGracePeriodSeconds: 2
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: strict}}
          minDomains: 3
      containers:
        - name: strict
          image: nginx:1.27
          readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 1}
          resources:
            requests: {cpu: 50m, memory: 16Mi}
