apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: job-blocked-by-policy
spec:
  title: Why does my transfer Job fail with a connection timeout?
  cluster:
    nodes: 1
  until: 90s
  steps:
  - at: 0s
    kubectl:
    - apply -f objects.yaml
  - at: 30s
    kubectl: apply -f job.yaml
  expect:
  - eventually:
      get: job/rsync
      namespace: data
      where:
        status.conditions[Failed].status: 'True'
    from: 50s
