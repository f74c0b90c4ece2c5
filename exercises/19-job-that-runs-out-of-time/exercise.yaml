apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: job-that-runs-out-of-time
spec:
  title: The invoices are never finished
  question: |
    "The Job that writes the invoices has failed, and it printed no error. It took 20 seconds when we were small, and
    now it is about 40. I wanted to change its limit with `kubectl edit`, and that did not help. I need those invoices
    today."
  cluster:
    nodes: 1
  until: 90s
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: jobs
        where:
          status.succeeded: {atLeast: 1}
          status.conditions[Complete].status: "True"
      say: The Job that writes the invoices is complete
    - now:
        get: jobs
        where:
          status.succeeded: {atLeast: 1}
          anyOf:
            - spec.template.spec.containers[0].command: {contains: echo writing 4000 invoices; sleep 40; echo done}
            - spec.template.spec.containers[0].args: {contains: echo writing 4000 invoices; sleep 40; echo done}
      say: None of its work is left out
  hints:
    - "`kubectl describe job invoices` says why it was given up."
    - activeDeadlineSeconds counts from the start of the Job, for all of its tries together.
    - A Job that has failed stays failed, whatever you change. It has to be made anew.
    - Save it with `kubectl get job invoices -o yaml`, or write it again; delete it, and create it with more time.
  solution:
    - delete job invoices
    - apply -f solution.yaml
  because: |
    DeadlineExceeded is no error of the program: it was stopped, and has no say in it. A Job ends once, as complete or
    as failed; who wants another try makes another Job.
  otherSolutions:
    - say: A new Job without a deadline
      run: >-
        kubectl delete job invoices && kubectl create job invoices --image=busybox:1.36 -- sh -c 'echo writing 4000
        invoices; sleep 40; echo done'
    - say: The Job is replaced by force
      run: "sed 's/Seconds: 30/Seconds: 90/' start.yaml | kubectl replace --force -f -"
    - say: A second Job with another name
      run: kubectl create job invoices-2 --image=busybox:1.36 -- sh -c 'echo writing 4000 invoices; sleep 40; echo done'
  mistakes:
    - say: The failed Job gets more time
      run: "kubectl patch job invoices -p 'spec: {activeDeadlineSeconds: 300}'"
      misses: The Job
    - say: The work is cut short
      run: kubectl delete job invoices && sed 's/sleep 40/sleep 4/' start.yaml | kubectl apply -f -
      misses: None of its work
    - say: The program exits before it starts its work
      run: sed 's/echo writing/exit 0; &/' start.yaml | kubectl replace --force -f -
      misses: None of
