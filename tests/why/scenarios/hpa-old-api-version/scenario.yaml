apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: hpa-old-api-version
spec:
  title: Why does my HPA show <unknown> targets and 0 replicas?
  cluster:
    nodes: 1
    addons:
    - metrics-server
  until: 150s
  steps:
  - at: 0s
    kubectl: apply -f objects.yaml
  expect:
  - inTheEnd:
      get: hpa/pega-web-hpa
      where:
        status.conditions[AbleToScale].status: 'False'
