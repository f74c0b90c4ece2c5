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
  parameters:
    nodes: {title: The number of nodes, default: 2, min: 1, max: 10}
    preemptionPolicy:
      title: The policy of the high priority
      default: PreemptLowerPriority
      values: [PreemptLowerPriority, Never]
  cluster:
    nodes: ${nodes}
  until: 2m
  steps:
    - at: 0s
      open: scheduler
      kubectl: apply -f manifests/report.yaml
      stops:
        - see: pod_ready pod
          all: true
          within: 2s
          figure: scheduler
          mark: nodes
          title: Full nodes
          say: >-
            Each of these {pods:#Pod} **requests** (reserves) {request}. A node's **allocatable** CPU is the most
            that its Pods can request together.
          note: These Pods create reports. They have a low **priority**, a number that says how important a Pod is.
    - at: 30s
      kubectl: apply -f manifests/checkout.yaml
      stops:
        - see: created pod/checkout-*
          mark: queue
          title: An important Pod
          say: >-
            Pod {pod} runs a shop's checkout, and has a high priority. The **scheduler**, which chooses a node for each
            Pod, may delete less important Pods for it.
          note: A Pod gets its priority from an object called a PriorityClass.
          ask:
            question: How many report Pods must be deleted to make room?
            choices:
              - text: One on each node
                say: The checkout Pod needs room on only one node.
              - text: One in total
                right: true
                say: Its CPU plus the free CPU is enough, and the scheduler deletes no more Pods than necessary.
              - text: Both on one node
                say: Deleting one Pod already frees enough.
        - see: attempt pod/checkout-*
          mark: filter
          title: No node has room
          say: >-
            Pod {pod} requests {request}, but no node has more than {most_free} left. So no node is **feasible**: able
            to run the Pod.
        - see: deleted pod
          title: Preemption
          say: The scheduler deletes Pod {pod}, the **victim**, which has a lower priority. This is **preemption**.
          note: The victim gets up to {seconds:duration} to stop, and its request counts until then.
          ask:
            question: A new report Pod replaces the preempted one. What happens to the new Pod?
            choices:
              - text: It waits without a node
                right: true
                say: No node has room, and no Pod has a lower priority.
              - text: It preempts another report Pod
                say: A Pod cannot preempt Pods of equal priority.
        - see: attempt pod/report-*
          mark: filter
          title: The replacement waits
          say: >-
            The victim's replacement, Pod {pod}, fits on no node, and finds no Pod with a lower priority. It stays
            **Pending**: it waits for a node.
        - see: pod_bound pod/checkout-*
          title: Room is free
          say: The victim has stopped, so the scheduler assigns Pod {pod} to {node}.
    - at: 1m
      kubectl: scale deployment/checkout --replicas=0
      stops:
        - see: pod_ended pod
          mark: freed
          title: CPU becomes free
          say: Later, you remove the checkout Pod. The CPU that it requested is free again.
        - see: pod_ready pod
          title: The report runs again
          say: >-
            The scheduler assigns Pod {pod} to the free space. Priority decides which Pods wait when the cluster is
            full.
  expect:
    - eventually:
        get: events
        where:
          reason: Preempted
      from: 30s
      by: 31s
      say: a report Pod is preempted
    - never:
        get: pods
        selector: app=report
        where:
          status.conditions[DisruptionTarget].reason: PreemptionByScheduler
        count: {min: 2}
      say: the scheduler preempts no more Pods than necessary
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
