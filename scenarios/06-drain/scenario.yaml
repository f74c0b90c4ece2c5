apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: drain
spec:
  title: Draining a node with a PodDisruptionBudget
  tags: [drain, cordon, eviction, PodDisruptionBudget, PDB, DaemonSet]
  about: |
    Before node maintenance, you drain the node to evict its Pods. A PodDisruptionBudget (PDB) limits how many replicas
    may be unavailable at the same time, so the application keeps serving.
  replayable: true
  seed: 1
  parameters:
    nodes: {title: The number of nodes, default: 3, min: 2, max: 10}
    maxUnavailable: {title: Pods that the PDB allows to be unavailable, default: 1, min: 0, max: 6}
  cluster:
    nodes: ${nodes}
  until: 3m
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 5s
          show: [deployment/web, daemonset/agent]
          mark: node/node-2
          title: A node needs maintenance
          say: >-
            node-2 needs maintenance, so you will **drain** it: move its work to other nodes. Its Pods belong to a
            Deployment and a DaemonSet.
          note: >-
            A **Deployment** keeps a number of identical Pods, its **replicas**, running. A **DaemonSet** runs one Pod
            on every node.
    - at: 20s
      kubectl: apply -f manifests/budget.yaml
      stops:
        - see: created pdb
          after: 1s
          figure: chart
          show: [pdb/web]
          mark: limit
          title: A disruption budget
          say: >-
            A **PodDisruptionBudget** (PDB) limits **disruptions**, such as Pods removed by a drain. Here, only one Pod
            of `web` may be unavailable at a time.
          note: A PDB does not block `kubectl delete pod`.
          ask:
            question: You drain node-2. What happens to its DaemonSet Pod?
            choices:
              - text: It keeps running there
                right: true
                say: The DaemonSet would recreate it immediately, so drain skips it.
              - text: It moves to another node
                say: The other nodes already run one agent each.
              - text: It is removed last
                say: With --ignore-daemonsets, drain skips it.
    - at: 30s
      kubectl: drain node-2 --ignore-daemonsets
      stops:
        - see: node_cordoned node
          title: Cordon
          say: >-
            First, `kubectl drain` **cordons** {name}. The scheduler, which chooses a node for each new Pod, now skips
            this node.
        - see: deleted pod
          title: The first eviction
          say: >-
            Then kubectl asks the API server to **evict** each Pod of `web` there: to delete it if the PDB allows that.
            This succeeds for Pod {pod}.
        - see: request pod
          where: {code: 429}
          after: 0s
          mark: refused
          title: The budget is used up
          say: The PDB now allows no disruption, so the API server refuses the next eviction with status 429.
          note: kubectl tries again every 5 seconds.
        - see: pod_ready pod
          after: 2s
          title: The replacement is ready
          say: >-
            Pod {pod} has replaced the evicted Pod on another node. All replicas are ready, so the PDB allows one
            disruption again.
        - see: deleted pod
          after: 0s
          title: The next eviction
          say: The next attempt succeeds, and Pod {pod} is evicted. Again, only one replica is missing.
        - after: 20s
          figure: cluster
          show: [deployment/web, daemonset/agent]
          mark: node/node-2
          title: The node is drained
          say: >-
            Only the DaemonSet Pod is left on node-2. The drain skips it, because it would be recreated even on a
            cordoned node.
          note: Without `--ignore-daemonsets`, the drain fails on such a node.
          ask:
            question: Suppose that a node crashes. What does the PDB do?
            choices:
              - text: It starts replacements sooner
                say: A PDB does not create Pods.
              - text: It cannot protect those Pods
                right: true
                say: A PDB only limits voluntary (planned) disruptions, such as a drain.
              - text: It keeps five Pods available
                say: A PDB can block evictions, but it cannot prevent failures.
    - at: 2m
      kubectl: uncordon node-2
      stops:
        - see: node_uncordoned node
          after: 30s
          title: Uncordon
          say: >-
            After the maintenance, {name} accepts new Pods again. No Pod comes back, because Kubernetes never moves a
            running Pod.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 6
      by: 30s
      say: all six replicas are ready before the drain
    - eventually:
        get: node/node-2
        where:
          spec.unschedulable: true
      from: 30s
      by: 40s
      say: node-2 is cordoned first, so no new Pods are scheduled to it
    - always:
        get: deployment/web
        where:
          status.availableReplicas: {atLeast: 5}
      from: 29s
      say: at most one replica is unavailable at any time
    - stays:
        get: pods
        selector: app=web
        where:
          spec.nodeName: node-2
        count: 0
      from: 30s
      by: 1m50s
      say: no replica remains on node-2, and none moves back
      timing: {tolerance: 12s}
    - eventually:
        get: pods
        selector: app=web
        where:
          status.conditions[Ready].status: "True"
        count: 6
      from: 1m
      by: 1m50s
      say: all six replicas are ready after the drain
    - always:
        get: pods
        selector: app=agent
        where:
          spec.nodeName: node-2
        count: 1
      from: 29s
      say: the DaemonSet Pod stays on node-2
    - stays:
        get: node/node-2
        where:
          spec.unschedulable: {exists: false}
      from: 2m
      by: 2m10s
      say: in the end, node-2 is schedulable again
