# The new Pod of a rollout cannot attach the ReadWriteOnce volume while the old Pod uses it on another node.
#   kubesim test app broken.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: importer}
spec:
  replicas: 1
  selector: {matchLabels: {app: importer}}
  template:
    metadata:
      labels: {app: importer}
    spec:
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data}
      containers:
        - name: importer
          image: example.com/importer:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
          volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
