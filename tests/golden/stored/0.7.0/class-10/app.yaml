apiVersion: v1
kind: Pod
metadata:
  name: api
  labels: {app: api}
  annotations: {kubesim.dev/behavior: '{"calls": ["db:6379"]}'}
spec:
  containers: [{name: api, image: "example.com/api:1", ports: [{containerPort: 8080}]}]
---
apiVersion: v1
kind: Service
metadata: {name: api}
spec:
  selector: {app: api}
  ports: [{port: 80, targetPort: 8080}]
