apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: crash-args-without-command
spec:
  title: Why is the catalogue Pod in CrashLoopBackOff since arguments were added to its manifest?
  cluster:
    nodes: 1
    images:
      example/catalogue:0.3.5:
        startError: 'exec: "-port=80": executable file not found in $PATH'
        image:
          base: alpine
          entrypoint: []
          cmd:
          - /app
          - -port=80
          ports:
          - 80
  until: 90s
  steps:
  - at: 0s
    kubectl: apply -f objects.yaml
  expect:
  - eventually:
      get: pods
      where:
        status.containerStatuses:
          some:
            state.waiting.reason: CrashLoopBackOff
      namespace: sock-shop
