apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: bin-packing-or-spreading
spec:
  title: "Scheduler scoring: bin packing or spreading"
  tags: [scheduler, bin packing, NodeResourcesFit, MostAllocated, PodTopologySpread]
  about: |
    Six small Pods are followed by a large one that needs almost a whole node. By default, kube-scheduler spreads the
    small Pods over all three nodes, so the large Pod fits nowhere. A scheduler configured for bin packing leaves one
    node empty.
  replayable: true
  replay:
    minNodes: 3
    freeCpu: "6"
    standIns:  # An image without a tag is pulled for every Pod, even after `minikube image load`.
      nginx: {image: "nginx:1.27"}
      busybox: {image: "busybox:1.36"}
  seed: 1
  parameters:
    nodes: {title: The number of nodes, default: 3, min: 1, max: 10}
    scheduler:
      title: The scheduler configuration
      default: default
      values: {default: "", packing: most-allocated.yaml, packing-with-spreading: most-allocated-with-spreading.yaml}
  cluster:
    nodes: ${nodes}
    schedulerConfig: ${scheduler}
  until: 1m
  steps:
    - at: 0s
      open: scheduler
      kubectl: apply -f manifests/small.yaml
      stops:
        - see: created pod
          figure: scheduler
          mark: queue
          title: Small Pods
          say: >-
            Six Pods will each **request** {request}. The **scheduler** chooses a node for each, which must
            have that much CPU left.
          ask:
            question: How does the default scheduler place the six Pods?
            choices:
              - text: Two on each of the three nodes
                right: true
                say: It prefers nodes with more free resources and fewer Pods of the same application.
              - text: Five on one node, one on the next
                say: That requires a different configuration.
        - see: attempt
          mark: filter
          title: Filter
          say: >-
            The scheduler first **filters** out the nodes on which Pod {pod} does not fit. Here, all {feasible} pass,
            and are called **feasible**.
        - see: attempt
          mark: score
          title: Score
          say: >-
            Then it **scores** the nodes. For the next Pod, {pod}, it chooses {chosen}: an empty node gets more points
            than one that already has a Pod.
          note: >-
            NodeResourcesFit gives points for free resources, and PodTopologySpread for having fewer Pods of the same
            application.
        - see: pod_ready pod
          all: true
          within: 2s
          mark: nodes
          title: Spreading
          say: The Pods are **spread** evenly over the nodes. If one node fails, most of them keep running.
    - at: 20s
      kubectl: apply -f manifests/big.yaml
      stops:
        - see: created pod
          mark: queue
          title: A large Pod
          say: Pod {pod} requests {request}. Together, the nodes have {total_free} free.
          ask:
            question: Will the scheduler move small Pods to make room?
            choices:
              - text: "Yes"
                say: The scheduler places each Pod once and never rebalances.
              - text: "No"
                right: true
                say: It never moves a Pod.
        - see: attempt
          after: 1s
          mark: filter
          title: Fragmentation
          say: >-
            No single node has more than {most_free} left, so Pod {pod} stays **Pending**. The free CPU is
            **fragmented**: split into pieces that are too small.
        - mark: packed
          title: Bin packing
          say: >-
            The small Pods would also fit on two nodes, leaving one for Pod {pod}. A scheduler that prefers the fullest
            node does that, which is called **bin packing**.
          note: Compare both with `kubesim scheduler compare bin-packing-or-spreading default most-allocated.yaml`.
  expect:
    - eventually:
        get: pods
        selector: app=small
        where:
          status.phase: Running
        count: 6
      by: 20s
      say: the small Pods are running
    - stays:
        get: pod/big
        where:
          status.phase: Pending
      by: 30s
      say: the large Pod stays Pending, because no node has 1800m free
