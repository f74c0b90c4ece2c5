apiVersion: v1
kind: Pod
metadata:
  name: db
spec:
  containers:
  - name: db
    image: nginx
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data
