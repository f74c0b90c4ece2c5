apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: informer-cache
spec:
  title: List, watch and resume
  tags: [informer, cache, list, watch, resourceVersion, stale cache]
  about: |
    A controller reads objects from a local cache. One list fills that cache, and a watch keeps it up to date. When the
    watch breaks, the cache is stale until the watch resumes from its last resourceVersion.
  seed: 1
  cluster:
    nodes: 2
    apiservers: 2
  until: 1m30s
  steps:
    - at: 0s
      open: apiserver
      fault:
        stop: controller-manager
      stops: []
    - at: 1s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: pod_ready pod
          all: true
          within: 2s
          figure: list-and-watch
          mark: server
          title: The stored Pods
          say: >-
            The API server stores {stored_pods:#Pod}. The **controller manager**, the process that runs the
            controllers, is stopped.
        - mark: history
          title: resourceVersion
          say: >-
            Every change gets a higher number, its **resourceVersion**. The API server keeps a history of the recent
            changes.
          note: All kinds of objects share these numbers, so those of the Pods have gaps.
    - at: 20s
      fault:
        restart: controller-manager
      stops:
        - see: fault
          mark: cache
          title: An empty cache
          say: >-
            Controllers read Pods from a local **cache**, not from the API server. When the controller manager starts,
            that cache is empty.
        - see: list pod
          where: {by: controller-manager}
          mark: cache
          title: List
          say: >-
            The controller manager **lists** the Pods once. The response has their state at resourceVersion {revision}.
          ask:
            question: How does it get later changes?
            choices:
              - text: It lists again every second
                say: With thousands of Pods, that would overload the API server.
              - text: It keeps one request open
                right: true
                say: The API server sends each change as part of the response.
              - text: The API server connects to it
                say: The controller manager is the client, so it opens the connection.
        - see: watch pod
          where: {by: controller-manager}
          mark: watch
          title: Watch
          say: "It opens a **watch**: a request that stays open, and delivers every change after {revision}."
          note: The code that lists, watches and updates the cache is called an informer.
    - at: 50s
      kubectl: run d --image=nginx:1.27
      stops:
        - see: created pod
          mark: server
          title: A change
          say: You create Pod {pod}. The API server stores it at {revision}, while the cache is still at {cache_version}.
        - see: watch_event pod
          where: {by: controller-manager}
          mark: cache
          title: A watch event
          say: One watch event carries the new Pod and its resourceVersion. The cache is up to date again.
        - see: watch_event pod
          where: {by: controller-manager}
          all: true
          within: 5s
          mark: history
          title: More events
          say: >-
            Pod {pod} gets a node, starts and becomes ready. Each of these changes is one more event on the same watch.
    - at: 1m10s
      fault:
        crash: apiserver/apiserver-0
      stops:
        - see: watch_ended pod
          where: {by: controller-manager}
          mark: watch
          title: A disconnect
          say: The connection breaks, and the watch ends. The controller manager waits a moment before it reconnects.
          note: One of this cluster's two API servers has crashed. The other one serves the same Pods.
    - at: 1m10.1s
      kubectl: delete pod b --force
      stops:
        - see: gone pod
          mark: cache
          title: A stale cache
          say: Meanwhile, you delete Pod {pod}. The controller manager still has it, so its cache is **stale**.
          ask:
            question: What does it request when it reconnects?
            choices:
              - text: The changes after {cache_version}
                right: true
                say: That is the last resourceVersion that it has received.
              - text: All Pods again
                say: That would work, but it is expensive in a large cluster.
              - text: The changes after {revision}
                say: It has not received that number, and Pod {pod} would stay in the cache.
        - see: watch pod
          where: {by: controller-manager}
          mark: watch
          title: Resume
          say: The controller manager **resumes** the watch from {revision}, the resourceVersion of its cache.
        - see: watch_event pod
          where: {by: controller-manager, type: DELETED}
          mark: cache
          title: The missed events
          say: >-
            The API server sends the missed changes from its history, in order. The cache removes Pod {pod}, and is up
            to date without another list.
        - mark: history
          title: A limited history
          say: >-
            The history covers only recent changes. After a long disconnect, the API server would return **410 Gone**,
            and the client would list again.
          note: The message of that error is "too old resource version".
  expect:
    - eventually: {get: pods, where: {status.phase: Running}, count: 4}
      by: 1m
      say: four Pods run before the API server crashes
    - always: {get: endpointslices, selector: kubernetes.io/service-name=web, where: {"endpoints[2]": {exists: true}}}
      from: 1m10.2s
      by: 1m10.7s
      say: while the cache is stale, the Service still has the deleted Pod as an endpoint
    - stays: {get: endpointslices, selector: kubernetes.io/service-name=web, where: {"endpoints[2]": {exists: false}}}
      from: 1m10s
      by: 1m15s
      say: after the watch has resumed, a controller removes that Pod from the Service's endpoints
