apiVersion: v1
kind: Pod
metadata: {name: new}
spec:
  containers: [{name: app, image: nginx, resources: {requests: {cpu: "${request}"}}}]
