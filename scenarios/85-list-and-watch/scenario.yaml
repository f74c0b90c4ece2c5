apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: list-and-watch
spec:
  title: List and watch
  tags: [watch, informer, cache, resourceVersion, API server]
  about: |
    Components never call each other. Each one lists the objects that it needs, and then keeps a watch open, on which the
    API server sends every later change. A component that was stopped catches up by listing again.
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 1m40s
  unfold: [scheduler]
  steps:
    - at: 0s
      open: apiserver
      hide: [controller-manager, etcd]
      say: The scheduler and the kubelets never call each other. Each keeps a watch open on the API server.
    - at: 8s
      say: You create a Pod. Watch events notify the scheduler, which assigns a node, and then that node's kubelet.
      kubectl: run first --image=nginx:1.27
    - at: 20s
      say: You add a label to the Pod. The list in the API server shows who receives the watch event.
      kubectl: label pod first color=blue
      ask:
        - question: How many of the three kubelets receive it?
          choices:
            - text: All three
              say: With thousands of nodes, that would be very expensive.
            - text: One
              right: true
              say: Each kubelet watches only the Pods whose spec.nodeName is its own node.
            - text: None
              say: A watch reports every change to an object, even one that needs no action.
    - at: 40s
      say: The scheduler stops, and its watches end.
      fault:
        crash: scheduler
    - at: 50s
      hide: [etcd]
      say: A Deployment adds a second Pod. It stays Pending, because the scheduler no longer watches Pods.
      kubectl: create deployment second --image=nginx:1.27
    - at: 1m10s
      say: The scheduler starts again.
      fault:
        restart: scheduler
      ask:
        - question: It missed the watch event. How does it find the second Pod?
          choices:
            - text: The API server kept a queue for it
              say: The API server keeps no state for a client that has disconnected.
            - text: It lists the Pods
              right: true
              say: A component first lists the current objects, and then watches for later changes.
            - text: You have to create the Pod again
              say: The Pod is stored in etcd, where the API server can read it at any time.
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
