apiVersion: v1
kind: Pod
metadata: {name: a}
spec:
  nodeName: node-1
  containers: [{name: app, image: nginx, resources: {requests: {cpu: "${used1}"}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: b}
spec:
  nodeName: node-2
  containers: [{name: app, image: nginx, resources: {requests: {cpu: "${used2}"}}}]
