apiVersion: batch/v1
kind: Job
metadata:
  name: rsync
  namespace: data
spec:
  backoffLimit: 0
  template:
    spec:
      containers:
      - command:
        - curl
        - -sS
        - -m
        - '10'
        - http://source/
        image: curlimages/curl
        name: rsync
      restartPolicy: Never
