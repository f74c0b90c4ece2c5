apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: list-and-watch
spec:
  title: List and watch
  tags: [watch, informer, cache, resourceVersion, API server]
  about: |
    The scheduler, the controllers and the kubelets do not call each other. Each one lists the objects that it needs, and
    then keeps a watch open, on which the API server sends every later change. A component that was stopped catches up
    by listing again.
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 1m40s
  steps:
    - at: 0s
      open: apiserver
      stops: []
    - at: 8s
      kubectl: run first --image=nginx:1.27
      stops:
        - see: created pod
          figure: scheduler
          mark: queue
          title: The scheduler watches
          say: >-
            You create Pod {pod}. The **scheduler** receives it at once through a **watch**: an open request on which
            the API server sends every change.
        - see: pod_bound pod
          mark: queue
          title: The scheduler writes
          say: The scheduler **binds** Pod {pod} to {node}. It sends that decision to the API server, not to the node.
        - see: pod_ready pod
          mark: score
          title: The kubelet watches
          say: >-
            Each node's agent, the **kubelet**, has a watch too. Through it, the kubelet on {chosen} receives Pod {pod},
            and starts it.
          ask:
            question: You add a label to the Pod. How many of the three kubelets receive that change?
            choices:
              - text: All three
                say: With thousands of nodes, that would be very expensive.
              - text: One
                right: true
                say: Each kubelet watches only the Pods of its own node.
              - text: None
                say: A watch reports every change to an object, even one that needs no action.
    - at: 20s
      kubectl: label pod first color=blue
      stops:
        - see: watch_event pod
          where: {by: controller-manager}
          figure: list-and-watch
          mark: watch
          title: A watch event
          say: >-
            The API server sends the change as a **watch event** to each component that watches this Pod. The controller
            manager is one of them, and updates its **cache**: its copy of the Pods.
          note: Every change has a number, the **resourceVersion**.
    - at: 40s
      fault:
        crash: scheduler
      stops:
        - see: fault
          after: 0s
          mark: cache
          title: The scheduler stops
          say: The scheduler has such a cache, too. Now it stops, so its watch ends and its cache is lost.
    - at: 50s
      kubectl: create deployment second --image=nginx:1.27
      stops:
        - see: created pod
          mark: server
          title: A missed event
          say: A Deployment adds Pod {pod}. It gets no node, because the scheduler receives no watch event.
          ask:
            question: The scheduler missed the new Pod's watch event. How does it find the Pod after a restart?
            choices:
              - text: The API server kept a queue for it
                say: The API server keeps no state for a client that has disconnected.
              - text: It asks for all Pods
                right: true
                say: A component first lists the current objects, and then watches for later changes.
    - at: 1m10s
      fault:
        restart: scheduler
      stops:
        - see: list pod
          where: {by: scheduler}
          mark: cache
          title: List
          say: >-
            The scheduler starts again, and **lists** the Pods: it asks for all of them. Its cache now has
            {cached_pods:#Pod}.
        - see: watch pod
          where: {by: scheduler}
          mark: watch
          title: Watch
          say: It opens a watch for every change after the list's resourceVersion, {revision}.
        - see: pod_ready pod
          after: 0s
          mark: history
          title: The Pod starts
          say: >-
            The scheduler assigns Pod {pod} to a node, and a kubelet starts it. With a list and then a watch, a
            component catches up after any outage.
  expect:
    - stays: {get: pod/first, where: {status.phase: Running}}
      by: 19s
      say: the first Pod runs
    - always: {get: pods, selector: app=second, where: {spec.nodeName: {exists: false}}}
      from: 51s
      by: 1m9s
      say: the second Pod has no node while the scheduler is stopped
    - stays: {get: pods, selector: app=second, where: {status.phase: Running}}
      by: 1m35s
      say: the restarted scheduler finds it
      timing:
        earlier: 18s
        because: minikube disables leader election, and kubesim's restarted component waits for the old Lease to expire
