apiVersion: batch/v1
kind: Job
metadata:
  name: flaky
spec:
  backoffLimit: 3
  template:
    spec:
      restartPolicy: Never  # kubesim: ${restartPolicy}
      containers:
        - {name: work, image: "example.com/flaky:1"}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: hopeless
spec:
  backoffLimit: 3
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {containerName: work, operator: In, values: [42]}
  template:
    spec:
      restartPolicy: Never
      containers:
        - {name: work, image: "example.com/hopeless:1"}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: good
spec:
  completions: 4
  parallelism: 2
  ttlSecondsAfterFinished: 120
  template:
    spec:
      restartPolicy: Never
      containers:
        - {name: work, image: "example.com/good:1"}
