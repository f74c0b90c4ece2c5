apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: preemption
spec:
  title: Pod priority and preemption
  tags: [preemption, PriorityClass, scheduler, Pending, nominatedNodeName]
  about: |
    Low-priority report Pods fill both nodes. Then a checkout Pod with a higher priority is created. The scheduler can
    preempt (evict) lower-priority Pods to make room for it.
  replayable: true
  replay:
    freeCpu: "4"
  seed: 1
  cluster:
    nodes: 2
  until: 2m
  unfold: [scheduler]
  steps:
    - at: 0s
      open: scheduler
      say: Four report Pods request 900m CPU each, on two nodes with 2 CPUs each.
      kubectl: apply -f manifests/report.yaml
    - at: 30s
      say: The checkout Pod requests one CPU. Each node has 200m free.
      kubectl: apply -f manifests/checkout.yaml
      ask:
        - question: How many report Pods are preempted?
          choices:
            - text: One on each node
              say: The checkout Pod needs room on only one node.
            - text: One in total
              right: true
              say: Its 900m plus the free 200m are enough, and the scheduler preempts no more Pods than necessary.
            - text: Both on one node
              say: Preempting one Pod already leaves 1100m free.
        - question: The ReplicaSet has created a replacement for the preempted Pod. What happens to it?
          after: 25s
          choices:
            - text: It preempts checkout
              say: Its priority is lower.
            - text: It stays Pending
              right: true
              say: No node has room, and no Pod has a lower priority.
            - text: It preempts another report
              say: A Pod cannot preempt Pods of equal priority.
    - at: 1m
      say: The traffic peak is over, and checkout is scaled to zero.
      kubectl: scale deployment/checkout --replicas=0
  expect:
    - eventually:
        get: events
        where:
          reason: Preempted
      from: 30s
      by: 31s
      say: a report Pod is preempted
    - eventually:
        get: deployment/checkout
        where:
          status.availableReplicas: 1
      from: 30s
      by: 45s
      say: the checkout Pod runs once the preempted Pod has terminated
    - always:
        get: pods
        selector: app=report
        where:
          status.phase: Pending
        count: 1
      from: 45s
      by: 1m
      say: the replacement report Pod stays Pending
    - stays:
        get: deployment/report
        where:
          status.availableReplicas: 4
      from: 1m
      by: 1m15s
      say: the replacement runs when resources are free again
