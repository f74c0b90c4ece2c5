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
  cluster:
    nodes: 3
  until: 3m
  steps:
    - at: 0s
      say: A Deployment runs six replicas, and a DaemonSet runs an agent on every node.
      kubectl: apply -f manifests/web.yaml
    - at: 20s
      say: The PDB allows an eviction only if at most one of the six replicas is then unavailable.
      kubectl: apply -f manifests/budget.yaml
    - at: 30s
      say: You drain node-2. After the first eviction, the next one has to wait until the replacement is ready.
      kubectl: drain node-2 --ignore-daemonsets
      ask:
        - question: What happens to the DaemonSet Pod on node-2?
          choices:
            - text: It keeps running there
              right: true
              say: The DaemonSet controller would recreate it immediately, so drain skips it.
            - text: It moves to another node
              say: The other nodes already run one agent each.
            - text: It is evicted last
              say: With --ignore-daemonsets, drain skips it.
        - question: If node-2 had crashed instead, what would the PDB have done?
          after: 1m
          choices:
            - text: Started replacements sooner
              say: A PDB does not create Pods.
            - text: Nothing, it does not apply
              right: true
              say: A PDB only limits voluntary disruptions, such as a drain. A crash is involuntary.
            - text: Kept five Pods available
              say: A PDB can block evictions, but it cannot prevent failures.
    - at: 2m
      say: Maintenance is finished. node-2 accepts new Pods again, but running Pods do not move back.
      kubectl: uncordon node-2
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
    - eventually:
        get: pods
        selector: app=web
        where:
          status.conditions[Ready].status: "True"
        count: 6
      from: 1m
      by: 1m50s
      say: six ready replicas run on the other two nodes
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
