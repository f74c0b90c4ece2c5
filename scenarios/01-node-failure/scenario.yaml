apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: node-failure
spec:
  title: "Node failure: Pods are evicted and replaced"
  tags: [Node, NotReady, heartbeat, taint, toleration, eviction]
  about: |
    A node that loses power cannot report the failure. The control plane only detects that its heartbeats have stopped.
    It marks the node as unreachable, waits five more minutes, evicts the Pods and creates replacements.
  replayable: true
  seed: 1
  parameters:
    toleration:
      title: Seconds for which Pods tolerate an unreachable node
      default: 300
      min: 0
      max: 300
      stopsFor: [30, 60, 90, 120]
    grace: {title: The node controller's grace period, default: 50s, min: 20s, max: 2m, stopsFor: [40s, 90s]}
    replicas: {title: The number of replicas, default: 6, min: 1, max: 60}
    nodes: {title: The number of nodes, default: 3, min: 2, max: 10}
  cluster:
    nodes: ${nodes}
    extraConfig:
      controller-manager.node-monitor-grace-period: ${grace}
      apiserver.default-unreachable-toleration-seconds: ${toleration}
  until: 8m
  traffic:
    - name: users
      to: web
      at: 50s
      until: 3m20s
      rate: [{after: 70s, rate: 10}, {after: 71s, rate: 1}]  # A comparison needs many requests to measure a share.
      failed: {min: 100, max: 220}
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 8s
          figure: node-failure
          mark: replicas
          title: A healthy cluster
          say: >-
            {replicas:#Pod} of a web server run on {nodes:#node}. The API only knows what the machines have reported.
          note: A Service spreads the connections of clients over the Pods that are ready.
        - see: heartbeat node/node-2
          after: 11s
          mark: heartbeats
          title: Heartbeats
          say: >-
            Each node's kubelet regularly renews an object called a **Lease**. This **heartbeat** restarts a grace
            period of {grace:duration}.
          note: The node lifecycle controller watches the Leases, and measures their age.
    - at: 1m
      fault:
        crash: node-2
      stops:
        - see: fault
          mark: machine
          title: The node fails
          say: >-
            {failed_node} is powered off, and {failed_pods:?Pod|Pods} {failed_pods} {failed_pods:?stops|stop}. The API
            still shows everything as Ready.
          ask:
            question: When {failed_pods:?is the Pod|are the Pods} replaced?
            choices:
              - text: Within a few seconds
                say: A node without power cannot report its failure.
              - text: When the grace period ends
                say: By then the failure is only detected.
              - text: Later than that
                right: true
                say: A second timer starts after the grace period.
        - after: 25s
          mark: timer
          title: The grace period
          say: >-
            No heartbeat arrives, so the grace period runs down. The Service still sends connections to
            {endpoints:#Pod}, of which {failed_endpoints} cannot answer.
        - see: condition_changed node
          where: {status: Unknown}
          title: Ready=Unknown
          say: After {grace:duration} without a heartbeat, the controller marks {name} as **Ready=Unknown**.
          note: >-
            The last heartbeat came a little before the failure. The control plane cannot tell whether the node is down
            or only unreachable.
        - see: endpoints_counted endpointslice
          mark: endpoints
          title: The endpoints change
          say: >-
            {failed_pods:?Pod|Pods} {failed_pods} {failed_pods:?is|are} marked as not ready. The Service's
            **endpoints**, the Pods that receive its connections, drop to {endpoints}.
        - see: node_tainted node
          where: {effect: NoExecute}
          mark: taint
          title: The taint
          say: >-
            The node also gets a **taint**, a mark that keeps Pods away. This one has the effect NoExecute, so it also
            applies to the Pods that are already there.
        - see: taint-eviction.countdown
          after: 20s
          mark: timer
          title: The toleration
          say: >-
            These Pods **tolerate** the taint for {seconds:duration}. The ReplicaSet still counts them, so it creates
            no replacements.
          note: If {failed_node} returns in time, nothing is evicted.
        - see: deleted pod
          all: true
          within: 2s
          title: Eviction
          say: >-
            The toleration expires, and {pods:?Pod|Pods} {pods} {pods:?is|are} **evicted**. A terminating Pod does not
            count, so the ReplicaSet is short of {pods:#Pod}.
          ask:
            question: When are the evicted Pods removed from the API?
            choices:
              - text: When their kubelet returns
                right: true
                say: Only the kubelet can confirm that their containers have stopped.
              - text: When their replacements are ready
                say: A replacement is a separate Pod, and does not affect them.
        - see: created pod
          all: true
          within: 2s
          title: Replacement
          say: >-
            The ReplicaSet controller creates {pods:?Pod|Pods} {pods}. {pods:?It has|They have} no node yet.
          note: Kubernetes never moves a Pod to another node. It can only replace it.
        - see: pod_bound pod
          all: true
          within: 2s
          title: Scheduling
          say: >-
            The scheduler binds {pods:?the new Pod|each new Pod} to a node that is Ready, and that node's kubelet starts
            it.
        - see: endpoints_counted endpointslice
          all: true
          within: 2s
          mark: timeline
          title: Recovery
          say: The Service has {endpoints:#endpoint} again, **{since_failure:duration}** after the failure.
          note: The evicted Pods stay Terminating until their kubelet returns or the Node object is deleted.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 6
      by: 1m
      say: all six replicas are ready before the node fails
    - always:
        get: node/node-2
        where:
          status.conditions[Ready].status: "True"
      by: 1m30s
      say: 30 s after the failure, node-2 still shows as Ready
    - stays:
        get: node/node-2
        where:
          status.conditions[Ready].status: Unknown
          status.conditions[Ready].reason: NodeStatusUnknown
      by: 1m56s
      say: Ready becomes Unknown once the Lease is 50 s old (the node controller checks every 5 s)
      timing: {since: heartbeat, tolerance: 6s}
    - stays:
        get: node/node-2
        where:
          spec.taints[node.kubernetes.io/unreachable].key: node.kubernetes.io/unreachable
      by: 1m57s
      say: node-2 is tainted as unreachable
      timing: {tolerance: 16s}
    - never:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: true}
      by: 6m40s
      say: no Pod is evicted before it has tolerated the taint for 300 s
    - eventually:
        get: pods
        selector: app=web
        where:
          spec.nodeName: {not: node-2}
          status.conditions[Ready].status: "True"
        count: 6
      from: 1m
      by: 7m10s
      say: six ready replicas run on the remaining nodes
      timing: {tolerance: 20s}
    - stays:
        get: pods
        selector: app=web
        where:
          spec.nodeName: node-2
          metadata.deletionTimestamp: {exists: false}
        count: 0
      from: 1m
      by: 7m
      say: the Pods on node-2 stay Terminating, because no kubelet confirms that they have stopped
      timing:
        since: {get: node/node-2, where: {spec.taints: {some: {effect: NoExecute}}}}
        event: the NoExecute taint
