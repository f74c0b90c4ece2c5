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
  cluster:
    nodes: 2
  until: 4m
  steps:
    - at: 0s
      open: scheduler
      kubectl: apply -f manifests/batch.yaml
      say: Five Pods request 800m CPU each. The cluster has two nodes with 2 CPUs each.
      ask:
        - question: The cluster has 800m CPU free, and the fifth Pod requests 800m. Why is it Pending?
          after: 30s
          choices:
            - text: The other Pods use more than they requested
              say: The scheduler counts requests, not actual usage.
            - text: No single node has 800m free
              right: true
              say: Each node has 400m free, and a Pod runs on a single node.
            - text: The scheduler has stopped retrying
              say: It retries whenever resources are freed.
    - at: 1m30s
      say: You scale down to four replicas.
      kubectl: scale deployment/batch --replicas=4
      ask:
        - question: Which of the five Pods is deleted?
          choices:
            - text: The oldest one
              say: Old, healthy Pods are deleted last.
            - text: One chosen at random
              say: The ReplicaSet controller ranks the Pods.
            - text: The Pending one
              right: true
              say: The ReplicaSet controller deletes unscheduled Pods first.
    - at: 2m
      say: You return to five replicas, with lower requests. The workers ignore SIGTERM and take 30 s to stop.
      kubectl:
        - patch deployment batch -p '{"spec":{"replicas":5,"template":{"spec":{"containers":[{"name":"worker","resources":{"requests":{"cpu":"600m"}}}]}}}}'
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
