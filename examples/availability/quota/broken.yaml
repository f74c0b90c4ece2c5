# The ResourceQuota has no room for the additional Pod that a rollout creates.
#   kubesim test app broken.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  replicas: 2
  selector: {matchLabels: {app: mail}}
  template:
    metadata:
      labels: {app: mail}
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: mail}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: mail
          image: example.com/mail:1
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: mail}
spec:
  selector: {app: mail}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: mail}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: mail}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: pods}
spec:
  hard: {pods: "2"}
