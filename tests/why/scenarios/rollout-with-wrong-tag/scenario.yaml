apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: rollout-with-wrong-tag
spec:
  title: Why does the rollout wait forever for one old replica to terminate?
  cluster:
    registries:
    - delete: registry.example.com/api:1.1x
    nodes: 1
  until: 180s
  steps:
  - at: 0s
    kubectl:
    - apply -f objects.yaml
  - at: 60s
    kubectl: set image deploy/api api=registry.example.com/api:1.1x
  - at: 150s
    kubectl: rollout status deploy/api --timeout=5s
    refused: timed out
