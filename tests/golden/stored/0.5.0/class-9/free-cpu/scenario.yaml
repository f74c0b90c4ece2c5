apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: free-cpu}
spec:
  title: Where does the Pod fit?
  parameters: {used1: 1, used2: 1, request: 1}
  cluster:
    nodes: [{name: node-1, cpu: 4}, {name: node-2, cpu: 4}]
  until: 5s
  steps:
    - kubectl: apply -f others.yaml
      stops: []
    - at: 2s
      kubectl: apply -f new.yaml
      stops:
        - see: created pod
          title: A new Pod
          say: Pod {pod} has no node yet.
          ask:
            question: Select a node for Pod {pod}.
            decide: scheduler
  levels:
    - title: Small Pods
      about: A Pod fits on a node if its request is at most the CPU that no other Pod has requested.
      rule: A node needs enough free CPU.
      example: {used1: 3.5, used2: 1}
      rounds:
        - {used1: 1, used2: 3.5}
        - {used1: 3.5, used2: 2}
        - {used1: 3.5, used2: 3.5}
    - title: Large Pods
      about: These Pods request 2 CPUs.
      set: {request: 2}
      rounds:
        - {used1: 3, used2: 2.5}
        - {used1: 3, used2: 1.5}
        - {used1: 2, used2: 3}
