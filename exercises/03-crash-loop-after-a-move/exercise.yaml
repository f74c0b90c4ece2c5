apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: crash-loop-after-a-move
spec:
  title: The billing service crashes again and again
  question: |
    "Billing ran for a year in the old cluster. I copied its manifest by hand, and here it says CrashLoopBackOff. I have
    deleted the Pod five times, that does not help. The database is at db.billing.example.com, if you need that. Do not
    change the program."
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
      say: The Pod of billing stays up
    - now:
        get: deployment/billing
        where:
          spec.template.spec.containers[0].command[2]:
            matches: '^if \[ -z "\$DATABASE_HOST" \]; then\s+echo .*\s+exit 1\s+fi\s+echo .* \$DATABASE_HOST"\s+sleep infinity\s*$'
          spec.template.spec.containers[0].image: busybox:1.36
      say: It is still the program that you were given
    - command:
        run: kubectl logs deployment/billing
        prints: {matches: 'database at db\.billing\.example\.com\.?$'}
      say: It works with the right data
  hints:
    - The program starts and ends by itself, so the cluster does what it should. What does the program say?
    - "`kubectl logs` shows what a container printed, and `kubectl logs --previous` what the one before it printed."
    - It wants to know where its database is, from an environment variable that nobody has set here.
    - Set DATABASE_HOST in the Deployment, for instance with `kubectl set env`.
  solution:
    - set env deployment/billing DATABASE_HOST=db.billing.example.com
  because: |
    CrashLoopBackOff is no cause: it says that a container ended and that the kubelet waits before the next start. The
    cause is in the log. A new Pod from the same template has the same fault; the template has to change.
  otherSolutions:
    - say: The variable comes from a ConfigMap
      run:
        - kubectl create configmap billing --from-literal=DATABASE_HOST=db.billing.example.com
        - >-
          kubectl patch deployment/billing -p 'spec: {template: {spec: {containers: [{name: billing, envFrom:
          [{configMapRef: {name: billing}}]}]}}}'
    - say: It comes from a Secret
      run:
        - kubectl create secret generic db --from-literal=host=db.billing.example.com
        - >-
          kubectl patch deployment/billing -p 'spec: {template: {spec: {containers: [{name: billing, env: [{name:
          DATABASE_HOST, valueFrom: {secretKeyRef: {name: db, key: host}}}]}]}}}'
  mistakes:
    - say: Any value, so that it stops complaining
      run: kubectl set env deployment/billing DATABASE_HOST=localhost
      misses: It works with
    - say: The program is replaced by sleep
      run: >-
        kubectl patch deployment/billing -p 'spec: {template: {spec: {containers: [{name: billing, command: [sh, -c,
        sleep infinity]}]}}}'
      misses: It is still
    - say: The address is written into the program
      run: sed 's/if \[ -z/DATABASE_HOST=db.billing.example.com; &/' start.yaml | kubectl apply -f -
      misses: It is still
