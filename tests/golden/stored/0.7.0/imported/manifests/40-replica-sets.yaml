apiVersion: apps/v1
kind: ReplicaSet
metadata:
  annotations:
    deployment.kubernetes.io/desired-replicas: '2'
    deployment.kubernetes.io/max-replicas: '3'
    deployment.kubernetes.io/revision: '1'
  labels:
    app: web
    pod-template-hash: 7d876db474
  name: web-7d876db474
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: web
      pod-template-hash: 7d876db474
  template:
    metadata:
      labels:
        app: web
        pod-template-hash: 7d876db474
    spec:
      containers:
      - image: nginx:1.27
        imagePullPolicy: IfNotPresent
        name: nginx
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
