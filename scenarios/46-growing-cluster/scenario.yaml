apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: growing-cluster
spec:
  title: "Cluster Autoscaler: adding and removing nodes"
  tags: [Cluster Autoscaler, autoscaling, node group, Unschedulable, TriggeredScaleUp]
  about: |
    The cluster starts with one node, and the Cluster Autoscaler manages a node group of up to five. Six Pods need three
    nodes, and a new node takes 45 s to boot. After the Pods are deleted, nodes that have been unneeded for ten minutes
    are removed.
  seed: 1
  cluster:
    nodes: 1
    addons: [cluster-autoscaler]
  until: 20m
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: pod_ready pod
          after: 2s
          figure: scheduler
          mark: nodes
          title: One node
          say: >-
            A Pod **requests** CPU, which the scheduler reserves for it on a node. Pod {pod} takes almost half of the
            only node.
          note: The Cluster Autoscaler is a program that adds and removes nodes.
          ask:
            question: What causes the Cluster Autoscaler to add nodes?
            choices:
              - text: High CPU usage on the node
                say: It does not consider actual usage.
              - text: Unschedulable Pods
                right: true
                say: Like the scheduler, it compares resource requests with the capacity of the nodes.
              - text: The number of replicas
                say: Six small Pods would not need another node.
    - at: 1m
      kubectl: scale deployment web --replicas=6
      stops:
        - see: scheduler.insufficient-resources
          after: 0s
          mark: resources
          title: No room
          say: You scale to six replicas, but only two fit. The others are **unschedulable**, and stay Pending.
        - see: cluster-autoscaler.scale-up.add-nodes
          all: true
          within: 2s
          after: 20s
          figure: chart
          show: [deployment/web, nodes]
          mark: needed
          title: Nodes are ordered
          say: >-
            The Cluster Autoscaler finds Pods {pods} without a node. It calculates that they need {nodes:#node}, and
            asks the cloud provider for them.
        - see: created node
          all: true
          within: 2s
          mark: node/pool-*
          title: The nodes join
          say: The machines have booted, and register as {names}. The Pods have waited for {elapsed:duration}.
        - see: pod_ready pod
          all: true
          within: 2s
          after: 25s
          title: The Pods are scheduled
          say: The scheduler assigns Pods {pods} to the new nodes. All {replicas} replicas are ready.
    - at: 6m
      kubectl: scale deployment web --replicas=0
      stops:
        - see: cluster-autoscaler.scale-down.unneeded
          after: 1m
          mark: node/pool-*
          title: The nodes are empty
          say: You scale to zero for the night. The new nodes are empty, but they are still there.
          ask:
            question: The new nodes are empty. Why have they not been removed?
            choices:
              - text: They must be unneeded for ten minutes
                right: true
                say: The delay avoids removing a node that is needed again soon, because adding one is slow.
              - text: They must be drained manually
                say: The Cluster Autoscaler drains nodes itself.
        - after: 3m
          mark: period
          title: Unneeded nodes
          say: >-
            A node is **unneeded** if its Pods request at most half of it and fit elsewhere. It is removed after
            {delay_seconds:duration} in that state.
          note: No node is removed within ten minutes of a scale-up.
        - see: gone node
          all: true
          within: 2s
          after: 1m
          mark: nodes
          title: The cluster shrinks
          say: The autoscaler has removed {names}. It keeps node-1, which is not one of the nodes that it manages.
  expect:
    - eventually:
        get: events
        where: {reason: TriggeredScaleUp}
      from: 1m
      by: 1m11s
      say: at its next scan, the Cluster Autoscaler requests nodes
    - eventually:
        get: nodes
        count: 3
      from: 1m
      by: 2m15s
      say: two nodes join the cluster
    - eventually:
        get: deployment/web
        where: {status.availableReplicas: 6}
      by: 2m30s
      say: all six Pods become available
    - never:
        get: nodes
        count: {min: 4}
      say: no more nodes are added than the Pods need
    - always:
        get: nodes
        count: 3
      from: 2m30s
      by: 15m
      say: the empty nodes are kept for ten minutes
    - stays:
        get: nodes
        count: 1
      from: 16m
      by: 17m
      say: then they are removed
