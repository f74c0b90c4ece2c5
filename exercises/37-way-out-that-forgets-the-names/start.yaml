apiVersion: v1
kind: Pod
metadata:
  name: bank
  labels: {app: bank}
spec:
  containers:
    - name: web
      image: nginx:1.27
---
apiVersion: v1
kind: Service
metadata:
  name: bank
spec:
  selector: {app: bank}
  ports:
    - port: 80
---
apiVersion: v1
kind: Pod
metadata:
  name: news
  labels: {app: news}
spec:
  containers:
    - name: web
      image: nginx:1.27
---
apiVersion: v1
kind: Service
metadata:
  name: news
spec:
  selector: {app: news}
  ports:
    - port: 80
---
apiVersion: v1
kind: Pod
metadata:
  name: till
  labels: {app: till}
spec:
  containers:
    - name: shell
      image: curlimages/curl:8.10.1
      command: ["sleep", "infinity"]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: till
spec:
  podSelector:
    matchLabels: {app: till}
  policyTypes: [Egress]
  egress:
    - to:
        - podSelector:
            matchLabels: {app: bank}
---
apiVersion: v1
kind: Namespace
metadata:
  name: marketing
---
apiVersion: v1
kind: Pod
metadata:
  name: ads
  namespace: marketing
spec:
  containers:
    - name: web
      image: nginx:1.27
