apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: bin-packing-or-spreading
spec:
  title: "Scheduler scoring: bin packing or spreading"
  tags: [scheduler, bin packing, NodeResourcesFit, MostAllocated, PodTopologySpread]
  about: |
    Six small Pods are followed by a large one that needs almost a whole node. By default, kube-scheduler spreads the
    small Pods over all three nodes, so the large Pod fits nowhere. A scheduler configured for bin packing leaves one
    node empty.
  replayable: true
  replay:
    minNodes: 3
    freeCpu: "6"
  seed: 1
  cluster:
    nodes: 3
  until: 1m
  unfold: [scheduler]
  steps:
    - at: 0s
      open: scheduler
      kubectl: apply -f manifests/small.yaml
      say: Six Pods request 400m CPU each, on three nodes with 2 CPUs each.
      ask:
        - question: How does the default scheduler place them?
          choices:
            - text: Two on each of the three nodes
              right: true
              say: It prefers nodes with more free resources and fewer Pods of the same ReplicaSet.
            - text: Five on one node, one on the next
              say: That requires the MostAllocated scoring strategy.
    - at: 20s
      kubectl: apply -f manifests/big.yaml
      say: The next Pod requests 1800m. The cluster has 3600m CPU free in total.
      ask:
        - question: Will the scheduler move small Pods to make room?
          choices:
            - text: "Yes"
              say: The scheduler places each Pod once and never rebalances.
            - text: "No"
              right: true
              say: It never moves a Pod, and it only preempts Pods of lower priority.
  expect:
    - eventually:
        get: pods
        selector: app=small
        where:
          status.phase: Running
        count: 6
      by: 20s
      say: the small Pods are running
    - stays:
        get: pod/big
        where:
          status.phase: Pending
      by: 30s
      say: the large Pod stays Pending, because no node has 1800m free
