apiVersion: batch/v1
kind: Job
metadata:
  name: render
spec:
  completions: 7
  parallelism: 1
  ttlSecondsAfterFinished: 20
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: render
          image: busybox:1.36
          command: [sh, -c, "echo rendering; sleep 15"]
