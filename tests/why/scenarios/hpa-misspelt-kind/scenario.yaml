apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: hpa-misspelt-kind
spec:
  title: Why does the HPA not scale my StatefulSet?
  cluster:
    addons:
    - metrics-server
    nodes: 1
  until: 90s
  steps:
  - at: 0s
    kubectl:
    - apply -f objects.yaml
  expect:
  - eventually:
      get: hpa/collector
      namespace: default
      where:
        status.conditions[AbleToScale].status: 'False'
    from: 50s
