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
      shuffle: true
      streak: 2
      firstRound: 2
      rounds:
        - {used1: 1, used2: 3.5, refutes: [always the last node]}
        - {used1: 3.5, used2: 2, refutes: [always the first node]}
    - {title: Count the Pods, function: replicaset_controller.count_pods, about: Built in., question: Decide., rounds: [{seed: 6}]}
    - {title: Labels and owners, function: replicaset_controller.claim_pods, about: Built in., question: Decide., rounds: [{seed: 1}]}
    - {title: Scale down, function: replicaset_controller.scale_down, about: Built in., question: Decide., rounds: [{seed: 7}]}
    - {title: Heartbeats, function: node_controller.heartbeats, about: Built in., question: Decide., rounds: [{seed: 2}]}
    - {title: A node that comes back, function: node_controller.outage, about: Built in., question: Decide., rounds: [{seed: 2}]}
    - {title: Probes, function: kubelet.probes, about: Built in., question: Decide., rounds: [{seed: 3}]}
    - {title: Memory pressure, function: kubelet.pressure, about: Built in., question: Decide., rounds: [{seed: 23}]}
    - {title: Endpoints, function: kube_proxy.endpoints, about: Built in., question: Decide., rounds: [{seed: 3}]}
    - {title: Out-of-date rules, function: kube_proxy.stale_rules, about: Built in., question: Decide., rounds: [{seed: 2}]}
    - {title: Conflicting writes, function: api_server.conflicts, about: Built in., question: Decide., rounds: [{seed: 11}]}
    - {title: Watch events, function: api_server.watches, about: Built in., question: Decide., rounds: [{seed: 1}]}
