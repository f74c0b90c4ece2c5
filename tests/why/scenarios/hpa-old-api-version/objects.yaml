apiVersion: apps/v1
kind: Deployment
metadata:
  name: pega-web
spec:
  selector:
    matchLabels:
      app: pega-web
  template:
    metadata:
      labels:
        app: pega-web
    spec:
      containers:
      - name: main
        image: nginx:1.27
        resources:
          requests:
            cpu: 200m
            memory: 256Mi
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: pega-web-hpa
spec:
  scaleTargetRef:
    apiVersion: extensions/v1beta1
    kind: Deployment
    name: pega-web
  minReplicas: 1
  maxReplicas: 5
  metrics:
  - type: Resource
    resource:
      name: cpu
      target:
        type: Utilization
        averageUtilization: 700
  - type: Resource
    resource:
      name: memory
      target:
        type: Utilization
        averageUtilization: 85
