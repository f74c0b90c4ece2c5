apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: report}
spec:
  title: A Job that succeeds
  question: Create the Job report, and let it succeed.
  cluster: {nodes: 1, defaultStorage: false}
  until: 5s
  steps:
    - kubectl: apply -f ../settings.yaml
  gives: {notes.txt: "Your notes\n", task.txt: "Create a Job.\n"}
  expect:
    - say: The Job has succeeded
      now: {get: job/report, where: {status.succeeded: 1}}
  hints:
    - Use kubectl create job.
  solution: create job report --image=busybox:1.37 -- true
  because: A Job succeeds when its container exits with 0.
