apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: node-changes}
spec:
  title: Changes nodes in every way
  replayable: true
  until: 3000s
  cluster: {nodes: 2}
  steps:
    - fault: {crash: node-2}
    - kubectl: [taint node node-1 left=behind:NoSchedule, label node node-1 left=behind, cordon node-1]
