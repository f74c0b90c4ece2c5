# A rollout deletes an old Pod first, so it stays within the ResourceQuota.
#   kubesim test app fixed.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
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
