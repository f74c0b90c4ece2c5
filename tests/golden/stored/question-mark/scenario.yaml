apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: question-mark}
spec:
  title: A stored lesson
  until: 30s
  cluster: {nodes: [{name: node-1, memory: 4Gi}]}
  steps: [{at: 0s, kubectl: apply -f start.yaml}]
  expect:
    - eventually: {get: pods, where: {status.phase: Running}, count: 1}
