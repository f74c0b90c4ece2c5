apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: customers-wait
value: 10000
# kubesim: preemptionPolicy: ${preemptionPolicy}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: checkout
spec:
  replicas: 1
  selector:
    matchLabels: {app: checkout}
  template:
    metadata:
      labels: {app: checkout}
    spec:
      priorityClassName: customers-wait
      containers:
        - name: checkout
          image: nginx:1.27
          resources:
            requests: {cpu: "1"}
