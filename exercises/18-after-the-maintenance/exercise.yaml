apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: after-the-maintenance
spec:
  title: New Pods stay Pending after maintenance
  tags: [cordon, uncordon, SchedulingDisabled, Pending, Node]
  question: |
    "We replaced the disks of all three nodes last night, one node at a time. The existing Pods are fine, but every new
    Pod stays Pending with `0/3 nodes are available`, although `kubectl get nodes` shows all three as Ready. All three
    must accept new Pods again. Do not disrupt the running Pods."
  cluster:
    nodes: 3
  steps:
    - at: 0s
      kubectl: create deployment news --image=nginx:1.27 --replicas=2
    - at: 20s
      kubectl: [cordon node-1, cordon node-2, cordon node-3]
    - at: 30s
      kubectl: create deployment weather --image=nginx:1.27 --replicas=2
  checkDurability: true
  expect:
    - now:
        get: deployment/weather
        where:
          status.availableReplicas: 2
      say: The new Deployment weather is available
    - now:
        get: nodes
        where:
          spec.unschedulable: {not: true}
          spec.taints: {not: {some: {effect: {oneOf: [NoSchedule, NoExecute]}}}}
        count: {min: 3}
      say: New Pods can be scheduled on all three nodes
    - unchanged:
        get: pods
        selector: app=news
        only: spec.containers
        throughout: true
      say: The running Pods were not disrupted
  hints:
    - Read the entire STATUS column of `kubectl get nodes`.
    - Before maintenance, an administrator stops new Pods from being scheduled on the node. How is that done, and how is
      it undone?
    - Both `kubectl cordon` and `kubectl drain` mark a node as unschedulable. Nothing reverts that automatically.
    - Run `kubectl uncordon node-1`, and do the same for the other nodes.
  solution:
    - uncordon node-1
    - uncordon node-2
    - uncordon node-3
  because: |
    The Ready condition shows that the kubelet is healthy. A separate field, spec.unschedulable, controls whether the
    node accepts new Pods. It survives reboots, so the last step of any maintenance is to uncordon the node.
  otherSolutions:
    - say: All nodes are uncordoned with a label selector
      run: kubectl uncordon -l kubernetes.io/os=linux
    - say: spec.unschedulable is patched directly
      run: "for node in $(kubectl get nodes -o name); do kubectl patch $node -p 'spec: {unschedulable: false}'; done"
  mistakes:
    - say: Only one node is uncordoned
      run: kubectl uncordon node-1
      misses: New Pods can
    - say: The new Pods tolerate the cordon
      run: "kubectl patch deployment/weather -p 'spec: {template: {spec: {tolerations: [{operator: Exists}]}}}'"
      misses: New Pods can
    - say: The other nodes are deleted
      run: kubectl uncordon node-1 && kubectl delete node node-2 node-3
      misses: New Pods can
