apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: after-the-maintenance
spec:
  title: After the maintenance nothing new starts
  question: |
    "All machines got new disks last night, one after another, and are back. What runs, runs. But whatever I start now
    stays Pending, with 0 of 3 nodes available. `kubectl get nodes` says Ready three times. All three must accept new
    Pods again; do not disturb the running ones."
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
      say: Whatever comes next can be scheduled on all three nodes
    - always:
        get: deployment/news
        where:
          status.availableReplicas: {atLeast: 2}
      say: What ran before was not disturbed
  hints:
    - Read the whole column STATUS of `kubectl get nodes`.
    - Before somebody works on a machine, no new Pods should go there. How is that done, and who undoes it?
    - "`kubectl cordon` marks a node as unschedulable, and `kubectl drain` does so, too. Nothing undoes it by itself."
    - "`kubectl uncordon node-1`, and the others."
  solution:
    - uncordon node-1
    - uncordon node-2
    - uncordon node-3
  because: |
    Ready says that the kubelet works; whether new Pods may come is another field, spec.unschedulable. It stays set
    through restarts, so the last step of every maintenance is to uncordon.
  otherSolutions:
    - say: All nodes by a label
      run: kubectl uncordon -l kubernetes.io/os=linux
    - say: The field itself
      run: "for node in $(kubectl get nodes -o name); do kubectl patch $node -p 'spec: {unschedulable: false}'; done"
  mistakes:
    - say: Only one node
      run: kubectl uncordon node-1
      misses: Whatever comes
    - say: The new Pods tolerate the cordon
      run: "kubectl patch deployment/weather -p 'spec: {template: {spec: {tolerations: [{operator: Exists}]}}}'"
      misses: Whatever comes
    - say: The other nodes are deleted
      run: kubectl uncordon node-1 && kubectl delete node node-2 node-3
      misses: Whatever
