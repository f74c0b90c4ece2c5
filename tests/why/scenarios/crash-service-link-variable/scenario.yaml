apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: crash-service-link-variable
spec:
  title: Why does n8n crash with a RangeError for its port?
  cluster:
    images:
      n8nio/n8n:1.28.0:
        runsFor: 2s
        exitCode: 1
        log:
        - text: Initializing n8n process
        - text: 'RangeError: options.port should be >= 0 and < 65536. Received type number (NaN).'
          stderr: true
        - text: 'Error: Exiting due to an error.'
          stderr: true
    nodes: 1
  until: 90s
  steps:
  - at: 0s
    kubectl:
    - apply -f objects.yaml
  expect:
  - eventually:
      get: pods
      namespace: default
      where:
        status.containerStatuses:
          some:
            state.waiting.reason: CrashLoopBackOff
    from: 50s
