apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: pending-for-lack-of-cpu
spec:
  title: "Pending Pod: insufficient CPU"
  tags: [Pending, FailedScheduling, Unschedulable, resource requests, scheduler]
  about: |
    Five Pods request 800m CPU each. Two nodes with two CPUs each can fit four of them. The fifth stays Pending until
    resources are freed, and the scheduler reports the reason.
  replayable: true
  replay:
    freeCpu: 3600m
  seed: 1
  parameters:
    nodes: {title: The number of nodes, default: 2, min: 1, max: 10}
    strategy: {title: The Deployment's strategy, default: Recreate, values: [Recreate, RollingUpdate]}
  cluster:
    nodes: ${nodes}
  until: 4m
  steps:
    - at: 0s
      open: scheduler
      kubectl: apply -f manifests/batch.yaml
      stops:
        - see: attempt
          figure: scheduler
          mark: filter
          title: Requests
          say: >-
            Pod {pod} **requests** (reserves) {request}. The requests of a node's Pods must fit within the node's CPU.
          note: In a manifest, CPU is often written in thousandths, so 500m is 0.5 CPU.
          ask:
            question: Five such Pods request 4 CPUs in total, which is what the two nodes have. Do they all get a node?
            choices:
              - text: "Yes"
                say: A Pod cannot be split between two nodes.
              - text: "No"
                right: true
                say: Each node fits two of them, and the rest of its CPU is too small for a third.
        - see: attempt
          where: {feasible: 0}
          after: 5s
          mark: filter
          title: Insufficient CPU
          say: >-
            The cluster has {total_free} free, but no node has more than {most_free}. A Pod runs on a single node, so
            Pod {pod} stays **Pending**.
          note: The scheduler adds up requests, not what the Pods really use.
          ask:
            question: You remove one replica. Which Pod is deleted?
            choices:
              - text: The oldest one
                say: Old, healthy Pods are deleted last.
              - text: The Pending one
                right: true
                say: The ReplicaSet controller deletes unscheduled Pods first.
    - at: 1m30s
      kubectl: scale deployment/batch --replicas=4
      stops:
        - see: gone pod
          mark: queue
          title: Scale down
          say: The ReplicaSet controller deletes Pod {pod}, which had no node. No running Pod is affected.
    - at: 2m
      kubectl:
        - patch deployment batch -p '{"spec":{"replicas":5,"template":{"spec":{"containers":[{"name":"worker","resources":{"requests":{"cpu":"600m"}}}]}}}}'
      stops:
        - see: deleted pod
          all: true
          within: 2s
          after: 1s
          mark: nodes
          title: Lower requests
          say: >-
            You lower the request, so the Deployment recreates its Pods. The old Pods' requests count until they have
            stopped.
        - see: pod_ready pod
          all: true
          within: 2s
          mark: nodes
          title: All Pods fit
          say: Each new Pod requests only {request}, so all {pods:#Pod} fit on the same nodes.
  expect:
    - eventually:
        get: pods
        selector: app=batch
        where:
          status.phase: Running
        count: 4
      by: 1m
      say: four Pods are running
    - eventually:
        get: pods
        selector: app=batch
        where:
          status.conditions[PodScheduled].status: "False"
          status.conditions[PodScheduled].reason: Unschedulable
          status.conditions[PodScheduled].message: {matches: '^0/\d+ nodes are available: .*\d Insufficient cpu'}
        count: 1
      by: 1m
      say: the fifth is Pending, and its PodScheduled condition gives the reason
    - eventually:
        get: events
        where:
          reason: FailedScheduling
          type: Warning
      by: 1m
      say: kubectl describe shows the same reason in a FailedScheduling event
    - eventually:
        get: pods
        selector: app=batch
        where:
          status.phase: Pending
        count: 0
      from: 1m30s
      by: 1m59s
      say: scaling down deletes the Pending Pod
    - stays:
        get: pods
        selector: app=batch
        where:
          status.phase: Running
          metadata.deletionTimestamp: {exists: false}
        count: 5
      by: 4m
      say: with 600m each, all five fit
