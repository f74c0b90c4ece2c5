apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: scheduler-down
spec:
  title: "Scheduler outage: new Pods stay Pending"
  tags: [scheduler, control plane, Pending, nodeName, DaemonSet]
  about: |
    The scheduler has one job: it binds each new Pod to a node, which sets spec.nodeName. What still works when the
    scheduler is down, and what does not?
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 3m
  steps:
    - at: 0s
      open: scheduler
      say: Three web servers run behind a Service.
      kubectl: apply -f manifests/web.yaml
    - at: 30s
      say: The scheduler crashes.
      fault: {crash: scheduler}
    - at: 40s
      say: Running Pods do not depend on the scheduler.
      packet: {from: node-1, to: web, times: 10, answered: 10}
    - at: 50s
      say: You scale to six replicas, and the ReplicaSet controller creates three Pods.
      kubectl: scale deployment/web --replicas=6
      ask:
        - question: What happens to the three new Pods?
          choices:
            - text: They stay Pending, with no events
              right: true
              say: Even the FailedScheduling event comes from the scheduler.
            - text: They get FailedScheduling
              say: Only the scheduler creates that event, and it is down.
            - text: A free kubelet starts them
              say: A kubelet only watches Pods that are bound to its node.
    - at: 1m20s
      say: You add a DaemonSet. Its controller creates a Pod for each node, but the scheduler must bind them.
      kubectl: apply -f manifests/agent.yaml
    - at: 1m50s
      say: A Pod that sets spec.nodeName bypasses the scheduler.
      kubectl: apply -f manifests/by-hand.yaml
    - at: 2m20s
      say: The scheduler is restarted.
      fault: {restart: scheduler}
      ask:
        - question: What do you need to do to get the Pending Pods scheduled?
          choices:
            - text: Nothing, they are picked up automatically
              right: true
              say: At startup, the scheduler lists all unscheduled Pods.
            - text: Delete them so that they are recreated
              say: The scheduler works from the current state, so missed watch events do not matter.
  expect:
    - always:
        get: deployment/web
        where:
          status.readyReplicas: 3
      from: 30s
      by: 2m20s
      say: running Pods keep running
    - always:
        get: pods
        selector: app=web
        where:
          status.phase: Pending
          spec.nodeName: {exists: false}
        count: 3
      from: 51s
      by: 2m20s
      say: new Pods are not bound to a node
    - never:
        get: events
        where:
          reason: FailedScheduling
      say: there is no FailedScheduling event, because no scheduler is running
    - eventually:
        get: pod/by-hand
        where:
          status.phase: Running
      by: 2m
      say: the Pod with spec.nodeName runs
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 6
      by: 2m50s
      say: after the restart, all six replicas become ready
