apiVersion: v1
kind: Pod
metadata:
  name: stock
  labels: {app: stock}
spec:
  containers:
    - name: web
      image: nginx:1.27
---
apiVersion: v1
kind: Service
metadata:
  name: stock
spec:
  selector: {app: stock}
  ports:
    - port: 80
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  labels: {role: web}
spec:
  containers:
    - name: shell
      image: curlimages/curl:8.10.1
      command: ["sleep", "infinity"]
---
apiVersion: v1
kind: Pod
metadata:
  name: visitor
  labels: {role: visitor}
spec:
  containers:
    - name: shell
      image: curlimages/curl:8.10.1
      command: ["sleep", "infinity"]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stock
spec:
  podSelector:
    matchLabels: {app: stock}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {role: frontend}
---
apiVersion: v1
kind: Pod
metadata:
  name: batch
spec:
  containers:
    - name: shell
      image: curlimages/curl:8.10.1
      command: [sleep, infinity]
---
apiVersion: v1
kind: Namespace
metadata:
  name: partners
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: partners
  labels: {role: web}
spec:
  containers:
    - name: shell
      image: curlimages/curl:8.10.1
      command: [sleep, infinity]
