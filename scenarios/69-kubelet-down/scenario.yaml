apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: kubelet-down
spec:
  title: "Kubelet outage: containers keep running"
  tags: [kubelet, NotReady, heartbeat, eviction, container runtime]
  about: |
    The node is up, its containers are running and its network works. Only the kubelet is stopped, so the node sends no
    heartbeats. The control plane cannot distinguish this from a node failure.
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 9m
  steps:
    - at: 0s
      open: node/node-2
      say: Three web servers run, one on each node.
      kubectl: apply -f manifests/web.yaml
    - at: 30s
      say: The kubelet on node-2 is stopped.
      fault:
        stop: kubelet/node-2
      ask:
        - question: What happens to the container on node-2?
          choices:
            - text: It keeps running as before
              right: true
              say: The container runtime runs it, not the kubelet.
            - text: It stops with the kubelet
              say: A container is not a child process of the kubelet.
    - at: 1m
      say: The container on node-2 still serves requests.
      packet: {from: node-1, to: web, times: 12, answered: 12}
      ask:
        - question: The Pod has been evicted and replaced. How many web server containers are running now?
          after: 5m50s
          accept: [4, four]
          answer: Four. The container on node-2 is still running, because no kubelet has stopped it.
    - at: 7m
      say: The evicted Pod's container is still running. Now the kubelet is restarted.
      fault:
        restart: kubelet/node-2
  expect:
    - eventually:
        get: node/node-2
        where:
          status.conditions[Ready].status: Unknown
      from: 1m10s
      by: 1m30s
      say: after 50 seconds without a heartbeat, the node is marked Ready=Unknown
    - eventually:
        get: pods
        selector: app=web
        where:
          spec.nodeName: node-2
          metadata.deletionTimestamp: {exists: true}
      from: 6m
      by: 6m40s
      say: 300 seconds later, its Pod is evicted
    - stays:
        get: pods
        selector: app=web
        where:
          spec.nodeName: node-2
        count: 0
      from: 7m
      by: 7m20s
      say: the restarted kubelet sees the deletion and stops the old container
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 3
      from: 7m
      say: three replicas are ready in the end
