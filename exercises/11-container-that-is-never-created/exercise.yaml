apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: container-that-is-never-created
spec:
  title: No log, no restart, no container
  question: |
    "The mailer's Pod says CreateContainerConfigError. `kubectl logs` has nothing for me since nothing ever ran. A
    colleague tidied up the settings last night; mails go through smtp.example.com, port 587. Both values must stay in
    the ConfigMap, not in the Deployment."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/mailer
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
          spec.template.spec.containers[0].image: example.com/mailer:3
      say: The mailer is available
    - now:
        get: deployment/mailer
        where:
          spec.template.spec.containers[0].env[SMTP_HOST].value: {exists: false}
          spec.template.spec.containers[0].env[SMTP_PORT].value: {exists: false}
      say: Host and port are not written into the Deployment
    - command:
        run: kubectl exec deployment/mailer -- sh -c 'echo $SMTP_HOST:$SMTP_PORT'
        prints: smtp.example.com:587
      say: It sends through smtp.example.com, port 587
  hints:
    - The kubelet puts a container's environment together before it creates it. `kubectl describe pod` says what it
      misses.
    - The environment comes from a ConfigMap. Compare the keys that the Deployment wants with those that there are.
    - "There is `smtp-port`, and the Deployment wants `port`. Others may read the one that is there, so leave it."
    - Add the key `port` with the value "587" to the ConfigMap `mail`.
  solution:
    - 'patch configmap mail -p ''{"data":{"port":"587"}}'''
  because: |
    A reference to a key that is missing holds the container back, unless it says `optional: true`. The kubelet tries
    again by itself, so the same Pod starts as soon as the key is there.
  otherSolutions:
    - say: The Deployment asks for the key that is there
      run: >-
        kubectl patch deployment/mailer -p 'spec: {template: {spec: {containers: [{name: mailer, env: [{name: SMTP_PORT,
        valueFrom: {configMapKeyRef: {key: smtp-port}}}]}]}}}'
    - say: The key gets its old name back
      run: kubectl patch configmap mail --type=json -p '[{"op":"move","from":"/data/smtp-port","path":"/data/port"}]'
  mistakes:
    - say: The key is declared optional
      run: >-
        kubectl patch deployment/mailer -p 'spec: {template: {spec: {containers: [{name: mailer, env: [{name: SMTP_PORT,
        valueFrom: {configMapKeyRef: {optional: true}}}]}]}}}'
      misses: It sends
    - say: The port is written into the Deployment
      run: kubectl set env deployment/mailer SMTP_PORT=587
      misses: Host and port
