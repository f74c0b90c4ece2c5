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
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: pod_bound pod
          all: true
          within: 2s
          after: 0s
          show: [deployment/web]
          mark: scheduler
          title: One job
          say: >-
            The **scheduler** chooses a node for each new Pod, which is called **binding**. Here it binds Pods {pods},
            and their nodes start them.
          note: A binding sets one field of the Pod, `spec.nodeName`.
    - at: 30s
      fault: {crash: scheduler}
      stops:
        - see: fault
          mark: scheduler
          title: The scheduler crashes
          say: The scheduler crashes. The other components, and the {ready:#Pod}, are still running.
    - at: 40s
      packet: {from: node-1, to: web, times: 10, answered: 10}
      stops:
        - after: 1s
          show: [deployment/web, requests]
          mark: requests
          title: Running Pods are not affected
          say: >-
            A client sends {requests:#request}, and the Pods answer all of them. A Pod that has a node no longer needs
            the scheduler.
          ask:
            question: You are about to scale from three Pods to six. What happens to the new Pods?
            choices:
              - text: They stay Pending, and no error is reported
                right: true
                say: Even the error FailedScheduling comes from the scheduler.
              - text: They get the error FailedScheduling
                say: Only the scheduler reports that error, and it is down.
              - text: A node with free space starts them
                say: A node only starts the Pods that are bound to it.
    - at: 50s
      kubectl: scale deployment/web --replicas=6
      stops:
        - see: created pod
          all: true
          within: 2s
          after: 0s
          show: [deployment/web]
          mark: controller-manager
          title: Pods are still created
          say: >-
            You scale to {replicas} Pods. The **controller manager** creates missing Pods, and it still works: it
            creates {pods}.
        - after: 20s
          mark: unscheduled
          title: Pending
          say: >-
            Pods {unscheduled} stay **Pending**: they exist in the API, but have no node. No error is reported, because
            no scheduler has tried to bind them.
    - at: 1m20s
      kubectl: apply -f manifests/agent.yaml
      stops:
        - see: created pod
          all: true
          within: 2s
          after: 10s
          show: [deployment/web, daemonset/agent]
          mark: unscheduled
          title: A DaemonSet waits, too
          say: >-
            You add a **DaemonSet**, which runs one Pod on every node. Its {pods:#Pod} also wait for the scheduler, so
            none is ready.
          note: Each of these Pods is restricted to one node, but only the scheduler binds it.
    - at: 1m50s
      kubectl: apply -f manifests/by-hand.yaml
      stops:
        - see: pod_ready pod
          title: Without the scheduler
          say: >-
            You create Pod {pod} with `spec.nodeName` already set to {node}. It needs no binding, so it starts at once.
          ask:
            question: The scheduler is about to restart. What must you do to get the Pending Pods scheduled?
            choices:
              - text: Nothing
                right: true
                say: At startup, the scheduler reads all Pods that have no node.
              - text: Delete them, so that they are created again
                say: The scheduler works from the current state, so it does not matter when they were created.
    - at: 2m20s
      fault: {restart: scheduler}
      stops:
        - see: fault
          after: 5s
          mark: scheduler
          title: The scheduler returns
          say: The scheduler restarts. It first waits about 15 s, to be sure that no other scheduler is active.
          note: The active scheduler holds a **Lease**, a lock that expires unless it is renewed.
        - see: pod_ready pod
          all: true
          within: 2s
          after: 1s
          mark: scheduler
          title: Every Pod gets a node
          say: >-
            The scheduler finds the Pods without a node, and binds them. Its outage has delayed new Pods, but has not
            affected running ones.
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
      timing:
        earlier: 18s
        because: minikube disables leader election, and kubesim's restarted component waits for the old Lease to expire
