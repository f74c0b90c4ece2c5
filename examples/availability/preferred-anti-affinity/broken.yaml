# After a drain, both Pods run on one node and stay there. Then that node crashes.
#   kubesim test app broken.yaml --nodes 2
apiVersion: apps/v1
kind: Deployment
metadata: {name: blog}
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector: {matchLabels: {app: blog}}
  template:
    metadata:
      labels: {app: blog}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: blog}}
      containers:
        - name: blog
          image: example.com/blog:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: blog}
spec:
  selector: {app: blog}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: blog}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: blog}}
