apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: job-that-runs-out-of-time
spec:
  title: The invoice Job fails without an error message
  tags: [Job, activeDeadlineSeconds, DeadlineExceeded]
  question: |
    "The Job that writes our invoices has failed, but its log shows no error. It used to take 20 seconds and now needs
    about 40. I tried to change its limit with `kubectl edit`, but that did not help. I need a complete run today, with
    none of the work skipped."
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
      say: None of its work was skipped
  hints:
    - "`kubectl describe job invoices` shows why the Job failed."
    - activeDeadlineSeconds limits the total duration of a Job, including all retries.
    - A failed Job stays failed, whatever you change in its spec. You have to create a new Job.
    - Save the manifest with `kubectl get job invoices -o yaml`, or write a new one. Delete the Job and recreate it with
      a longer deadline.
  solution:
    - delete job invoices
    - apply -f solution.yaml
  because: |
    DeadlineExceeded is not an application error: the Job controller terminated the Pod when activeDeadlineSeconds
    expired. Complete and Failed are terminal conditions, so to try again you must create a new Job.
  otherSolutions:
    - say: A new Job without a deadline
      run: >-
        kubectl delete job invoices && kubectl create job invoices --image=busybox:1.36 -- sh -c 'echo writing 4000
        invoices; sleep 40; echo done'
    - say: The Job is recreated with replace --force
      run: "sed 's/Seconds: 30/Seconds: 90/' start.yaml | kubectl replace --force -f -"
    - say: A second Job with another name
      run: kubectl create job invoices-2 --image=busybox:1.36 -- sh -c 'echo writing 4000 invoices; sleep 40; echo done'
  mistakes:
    - say: The failed Job gets a longer deadline
      run: "kubectl patch job invoices -p 'spec: {activeDeadlineSeconds: 300}'"
      misses: The Job
    - say: The work is cut short
      run: kubectl delete job invoices && sed 's/sleep 40/sleep 4/' start.yaml | kubectl apply -f -
      misses: None of its work
    - say: The program exits before it starts its work
      run: sed 's/echo writing/exit 0; &/' start.yaml | kubectl replace --force -f -
      misses: None of
