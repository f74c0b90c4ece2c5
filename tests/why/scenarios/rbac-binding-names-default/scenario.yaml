apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: rbac-binding-names-default
spec:
  title: Why is my controller forbidden to list Services although its manifest has a role and a binding?
  cluster:
    nodes: 1
  until: 90s
  steps:
  - at: 0s
    kubectl: apply -f objects.yaml
  - at: 60s
    kubectl: get services -A --as=system:serviceaccount:autoneg-system:autoneg
    refused: forbidden
