apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: container-runtime-crash
spec:
  title: "Container runtime failure: the node becomes NotReady"
  tags: [container runtime, containerd, NotReady, kubelet, PLEG]
  about: |
    containerd crashes on node-1. The containers keep running under their shim processes, but the kubelet cannot start,
    stop or list containers. After about 30 seconds it reports that the runtime is down, and the node becomes NotReady.
  replayable: true
  seed: 1
  parameters:
    runtime: {title: The container runtime, default: containerd, values: [containerd, docker, cri-o]}
    restartAt: {title: When the runtime starts again, default: 2m30s, min: 35s, max: 1h}
  cluster:
    runtime: ${runtime}
    nodes: 2
  until: 4m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: daemonset.in-sync
          after: 5s
          figure: kubelet
          show: [node/node-1]
          mark: runtime
          title: Two programs on a node
          say: >-
            A node's agent, the **kubelet**, calls the **container runtime** to start and stop containers. It also
            reports to the API that the node is **Ready**.
          note: The runtime here is containerd.
    - at: 30s
      fault:
        crash: runtime/node-1
      stops:
        - see: fault
          after: 20s
          mark: runtime
          title: The runtime crashes
          say: The runtime on node-1 crashes. The kubelet keeps running, but can no longer reach it.
          ask:
            question: What will the status of node-1's Ready condition be?
            choices:
              - text: "True"
                say: A node that cannot start containers is not Ready.
              - text: "False"
                right: true
                say: The kubelet is still running, and reports the problem.
              - text: Unknown
                say: Unknown means that the kubelet has stopped reporting.
        - see: condition_changed node
          where: {status: "False"}
          title: Ready=False
          say: >-
            After {elapsed:duration}, the kubelet reports **Ready=False**, with the reason. kubectl shows that as
            NotReady.
          note: "Ready=Unknown is different: it means that the kubelet has stopped reporting."
        - see: node_tainted node
          after: 15s
          title: No new Pods
          say: node-1 gets a **taint**, a mark that keeps new Pods away.
        - after: 30s
          mark: run
          title: The containers keep running
          say: >-
            The web server is still running. Each Pod runs under a small separate process, a **shim**, which does not
            stop with the runtime.
          ask:
            question: What happens if you delete a Pod on node-1 now?
            choices:
              - text: It stays Terminating and keeps running
                right: true
                say: The kubelet needs the runtime to stop a container.
              - text: It is removed after 30 s
                say: The kubelet only confirms the deletion after the containers have stopped.
    - at: ${restartAt}
      fault:
        restart: runtime/node-1
      stops:
        - see: condition_changed node
          where: {status: "True"}
          after: 10s
          title: Ready again
          say: The runtime restarts and reconnects to the shims, and node-1 is Ready again.
        - after: 20s
          mark: run
          title: No restart
          say: >-
            The container of Pod {pod} has run all the time. A containerd crash blocks changes on its node, but does not
            stop the containers.
  expect:
    - eventually:
        get: node/node-1
        where:
          status.conditions[Ready].status: "False"
          status.conditions[Ready].reason: KubeletNotReady
          status.conditions[Ready].message: container runtime is down
      from: 50s
      by: 75s
      say: the kubelet reports that the container runtime is down
      timing: {tolerance: 15s}
    - never:
        get: node/node-1
        where:
          status.conditions[Ready].status: Unknown
      say: Ready is never Unknown, because the kubelet keeps sending heartbeats
    - never:
        get: pods
        where:
          status.containerStatuses[web].restartCount: {atLeast: 1}
      say: no container is restarted
    - stays:
        get: node/node-1
        where:
          status.conditions[Ready].status: "True"
      from: 2m30s
      by: 3m
      say: the node is Ready again
      timing: {tolerance: 15s}
