# The selector matches the labels of the Pods.
#   kubesim test app fixed.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: news}
spec:
  replicas: 2
  selector: {matchLabels: {app: news}}
  template:
    metadata:
      labels: {app: news}
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: news}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: news
          image: example.com/news:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: news}
spec:
  selector: {app: news}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: news}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: news}}
