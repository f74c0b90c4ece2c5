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
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 12s
          figure: node-failure
          mark: heartbeats
          title: Kubelets report
          say: >-
            On each node, an agent called the **kubelet** starts containers. It reports to the **API**, the cluster's
            central server, and sends regular **heartbeats**.
          note: A heartbeat shows that the kubelet is running. It renews an object called a Lease.
          ask:
            question: The kubelet on node-2 stops. What does the API say about the node 20 seconds later?
            choices:
              - text: It is still Ready
                right: true
                say: A few missing heartbeats do not change a node's status.
              - text: It is no longer Ready
                say: That takes longer, because a heartbeat may only be late.
    - at: 30s
      fault:
        stop: kubelet/node-2
      stops:
        - see: fault
          mark: machine
          title: The kubelet stops
          say: >-
            The kubelet on {failed_node} is stopped. The machine still works, and the web server in Pod {failed_pods}
            keeps serving requests.
          note: A separate program, the container runtime, runs the containers.
        - after: 20s
          mark: timer
          title: No heartbeats
          say: >-
            No heartbeat arrives from {failed_node}. A **controller**, a program that watches the API, waits for one
            during a **grace period** of {grace:duration}.
    - at: 1m
      packet: {from: node-1, to: web, times: 12, answered: 12}
      stops:
        - see: condition_changed node
          where: {status: Unknown}
          title: Ready=Unknown
          say: >-
            The controller marks {name} as **Ready=Unknown**. It does not know whether the kubelet or the whole machine
            has failed.
        - see: endpoints_counted endpointslice
          mark: endpoints
          title: No more traffic
          say: >-
            Pod {failed_pods} is no longer one of the ready **endpoints**, the Pods that receive clients' connections,
            although it could still answer.
        - see: taint-eviction.countdown
          after: 20s
          mark: timer
          title: A second timer
          say: >-
            The node gets a **taint**, a mark that keeps Pods away. The Pod's **toleration** lets it stay for
            {seconds:duration} in total, and then it is **evicted**: deleted in the API.
          ask:
            question: After the eviction, a replacement starts. How many web server containers are running then?
            accept: [4, four]
            answer: Four. The container on node-2 is still running, because no kubelet has stopped it.
        - see: deleted pod
          title: Eviction
          say: >-
            Pod {pod} is evicted, so the API shows it as Terminating. Its container keeps running, because no kubelet
            stops it.
        - see: endpoints_counted endpointslice
          all: true
          within: 2s
          mark: machine
          title: One container too many
          say: >-
            The **ReplicaSet**, which keeps {replicas:#Pod} running, has created a replacement. It does not count the
            container that still runs on {failed_node}.
          note: That is dangerous for an application that must not run twice, such as a database.
    - at: 7m
      fault:
        restart: kubelet/node-2
      stops:
        - see: gone pod
          after: 6s
          figure: kubelet
          show: [node/node-2, api]
          mark: signal
          title: The kubelet returns
          say: >-
            The kubelet starts, finds that Pod {pod} was deleted, and stops its container. Containers run without a
            kubelet, but changes in the API do not reach them.
  expect:
    - eventually:
        get: node/node-2
        where:
          status.conditions[Ready].status: Unknown
      from: 1m10s
      by: 1m30s
      say: after 50 seconds without a heartbeat, the node is marked Ready=Unknown
      timing: {since: heartbeat, tolerance: 6s}
    - eventually:
        get: pods
        selector: app=web
        where:
          spec.nodeName: node-2
          metadata.deletionTimestamp: {exists: true}
      from: 6m
      by: 6m40s
      say: 300 seconds later, its Pod is evicted
      timing:
        since: {get: node/node-2, where: {spec.taints: {some: {effect: NoExecute}}}}
        event: the NoExecute taint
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
