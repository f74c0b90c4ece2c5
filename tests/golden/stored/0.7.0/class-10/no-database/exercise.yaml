apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: no-database}
spec:
  title: The API has no database
  question: Requests to the Service api fail. Start the Deployment db.
  cluster: {nodes: 1, defaultStorage: false}
  until: 1m
  steps:
    - kubectl:
        - apply -f ../app.yaml
        - create deployment db --image=redis:7 --replicas=0
        - expose deployment db --port=6379
        - run client --image=busybox:1.36 -- sleep 1000000
    - at: 30s
      fault: {lateEvents: scheduler, only: pods, seconds: 5}
  expect:
    - say: The database is available
      now: {get: deployment/db, where: {status.availableReplicas: 1}}
  hints:
    - How many replicas does db have?
  solution: scale deployment/db --replicas=1
  because: The API calls the database before each response.
