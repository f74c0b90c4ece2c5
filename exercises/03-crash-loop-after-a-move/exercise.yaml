apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: crash-loop-after-a-move
spec:
  title: The billing service is in CrashLoopBackOff
  tags: [CrashLoopBackOff, logs, environment variables, Deployment]
  question: |
    "The billing service ran for a year in the old cluster. I copied its manifest by hand, and now its Pod is in
    CrashLoopBackOff. I have deleted the Pod five times, but that does not help. Its database is at
    db.billing.example.com. Please get it running without changing its image or command."
  cluster:
    nodes: 2
  until: 2m
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/billing
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
      say: The billing Pod keeps running
    - unchanged:
        get: deployment/billing
        only:
          - spec.template.spec.containers[0].image
          - spec.template.spec.containers[0].command
          - spec.template.spec.containers[0].args
      say: The image and the command are unchanged
    - command:
        run: kubectl logs deployment/billing
        prints: {matches: 'database at db\.billing\.example\.com\.?$'}
      say: The application uses the correct database
  hints:
    - The container starts and then exits on its own, so look at the application. What does it log?
    - "`kubectl logs` shows a container's output. `kubectl logs --previous` shows the output from before the last
      restart."
    - The application reads the database address from an environment variable that is not set.
    - Set DATABASE_HOST in the Deployment, for example with `kubectl set env`.
  solution:
    - set env deployment/billing DATABASE_HOST=db.billing.example.com
  because: |
    CrashLoopBackOff is a symptom: the container keeps exiting, and the kubelet waits longer before each restart. The
    cause is in the container's log. Deleting the Pod does not help, because the ReplicaSet creates the replacement from
    the same Pod template. You have to fix the template.
  otherSolutions:
    - say: The variable comes from a ConfigMap
      run:
        - kubectl create configmap billing --from-literal=DATABASE_HOST=db.billing.example.com
        - >-
          kubectl patch deployment/billing -p 'spec: {template: {spec: {containers: [{name: billing, envFrom:
          [{configMapRef: {name: billing}}]}]}}}'
    - say: The variable comes from a Secret
      run:
        - kubectl create secret generic db --from-literal=host=db.billing.example.com
        - >-
          kubectl patch deployment/billing -p 'spec: {template: {spec: {containers: [{name: billing, env: [{name:
          DATABASE_HOST, valueFrom: {secretKeyRef: {name: db, key: host}}}]}]}}}'
  mistakes:
    - say: An arbitrary value that only stops the crash
      run: kubectl set env deployment/billing DATABASE_HOST=localhost
      misses: The application uses
    - say: The command is replaced with sleep
      run: >-
        kubectl patch deployment/billing -p 'spec: {template: {spec: {containers: [{name: billing, command: [sh, -c,
        sleep infinity]}]}}}'
      misses: The image and the command
    - say: The address is hard-coded in the command
      run: sed 's/if \[ -z/DATABASE_HOST=db.billing.example.com; &/' start.yaml | kubectl apply -f -
      misses: The image and the command
