apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: daemonset-rollout
spec:
  title: DaemonSet rolling update and rollback
  tags: [DaemonSet, RollingUpdate, maxUnavailable, ControllerRevision, rollback]
  about: |
    A DaemonSet runs an agent on every node, and a rolling update replaces it one node at a time. A later version never
    becomes ready, so that rollout stops at the first node. A rollback fixes that node.
  replayable: true
  replay:
    minNodes: 4
  seed: 1
  parameters:
    maxSurge: {title: Nodes with an extra Pod during an update, default: 0, min: 0, max: 4}
    maxUnavailable: {title: Nodes without an available Pod, default: 1, min: 0, max: 4}
    probe:
      title: The readiness probe
      default: http
      values: {http: {httpGet: {path: /, port: 80}, periodSeconds: 1}, none: null}
  cluster:
    nodes: 4
    images:
      "example.com/agent:3": {readyAfter: 1h}
  until: 8m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/agent.yaml
      stops:
        - see: daemonset.in-sync
          after: 2s
          show: [daemonset/agent]
          title: One Pod on each node
          say: A **DaemonSet** runs one Pod on every node, such as a monitoring agent. This cluster has {nodes:#node}.
    - at: 1m
      kubectl: set image daemonset/agent agent=example.com/agent:2
      stops:
        - see: deleted pod
          after: 0s
          title: The old Pod goes first
          say: >-
            You change the image to version 2. The controller deletes only Pod {pod}, because **maxUnavailable** allows
            one node without a ready agent.
        - see: pod_ready pod
          title: Then the new Pod starts
          say: >-
            Pod {pod} runs version 2 on the same node. Only now may the controller update the next node.
        - see: daemonset.in-sync
          after: 2s
          mark: pod/agent-*
          title: All nodes are updated
          say: Node by node, all agents have been replaced. Next, you roll out version 3, which never becomes ready.
          ask:
            question: What prevents a version that never becomes ready from reaching all four nodes?
            choices:
              - text: Readiness and maxUnavailable
                right: true
                say: The next node is only updated once the new Pod on this node is available.
              - text: An automatic rollback to version 2
                say: Kubernetes never rolls back automatically.
              - text: The rollout's progress deadline
                say: A DaemonSet has no progress deadline.
    - at: 3m
      kubectl: set image daemonset/agent agent=example.com/agent:3
      stops:
        - see: kubelet.container.not-ready
          after: 5s
          title: A broken version
          say: >-
            Pod {pod} runs version 3, but fails its **readiness probe**, the check of whether it works. So {node} counts
            as unavailable.
        - after: 2m
          mark: daemonset/agent
          title: The rollout is stuck
          say: >-
            Minutes later, {ready} nodes still run version 2. A DaemonSet has no deadline, so nothing reports that the
            rollout is stuck.
          ask:
            question: You roll back to version 2. How many Pods does that replace?
            accept: [1, one, a single, the single, 1 of 4]
            answer: One. The other three still run version 2.
    - at: 6m
      kubectl: rollout undo daemonset/agent
      stops:
        - see: pod_ready pod
          after: 2s
          title: The rollback
          say: >-
            `rollout undo` restores version 2, and Pod {pod} replaces the broken Pod. The other nodes were never
            affected.
          note: Each earlier Pod template is kept in an object called a ControllerRevision.
  expect:
    - eventually:
        get: daemonset/agent
        where: {status.numberAvailable: 4}
      by: 30s
      say: an agent is available on every node
    - never:
        get: daemonset/agent
        where: {status.numberUnavailable: {atLeast: 2}}
      from: 30s
      say: at most one node has no available agent at any time
    - eventually:
        get: pods
        selector: app=agent
        where: {"spec.containers[agent].image": "example.com/agent:2"}
        count: 4
      from: 1m
      by: 3m
      say: all nodes run version 2
    - always:
        get: daemonset/agent
        where: {status.updatedNumberScheduled: 1, status.numberAvailable: 3}
      from: 4m
      by: 6m
      say: the rollout of version 3 stops at the first node
    - stays:
        get: daemonset/agent
        where: {status.numberAvailable: 4, status.updatedNumberScheduled: 4}
      from: 6m1s
      by: 7m
      say: the rollback replaces one Pod, and all four are available again
