apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: ghost-on-a-dead-machine
spec:
  title: A Pod is stuck in Terminating after a node failure
  tags: [StatefulSet, Terminating, NotReady, force deletion, node failure]
  question: |
    "node-2 had a hardware failure. It is powered off and will never come back. The web servers were replaced on another
    node automatically, but ledger-0 has been Terminating ever since and has no replacement. Its data is safe on network
    storage. Please get ledger-0 running again, still as the only replica."
  cluster:
    nodes: 2
  until: 9m
  steps:
    - at: 0s
      kubectl: cordon node-1
    - at: 1s
      kubectl: apply -f start.yaml
    - at: 30s
      kubectl: uncordon node-1
    - at: 40s
      fault: {crash: node-2}
  checkDurability: true
  expect:
    - now:
        get: pod/ledger-0
        where:
          spec.nodeName: node-1
          status.phase: Running
          status.conditions[Ready].status: "True"
      say: ledger-0 is running again on a healthy node
    - now:
        get: statefulset/ledger
        where:
          spec.replicas: 1
          status.readyReplicas: 1
      say: The StatefulSet has one replica, which is ready
  hints:
    - A Terminating Pod is removed when its kubelet confirms that the containers have stopped. Can that happen here?
    - A StatefulSet guarantees at most one Pod for each identity. It creates no replacement while the old Pod might
      still be running.
    - The control plane cannot know that the node is permanently down. You have to confirm that.
    - "`kubectl delete pod ledger-0 --force --grace-period=0`, or delete the Node: `kubectl delete node node-2`."
  solution:
    - delete pod ledger-0 --force --grace-period=0
  because: |
    The control plane cannot tell a failed node from a network partition, in which the Pod may still be writing data. A
    Deployment tolerates an extra Pod, but a StatefulSet waits. Force deletion removes the Pod object without the
    kubelet's confirmation. Use it only if you are sure that the node is down, or two instances of ledger-0 may run at
    once.
  otherSolutions:
    - say: The Node is deleted
      run: kubectl delete node node-2
    - say: The node gets the out-of-service taint
      run: kubectl taint nodes node-2 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
  mistakes:
    - say: A second replica
      run: kubectl scale statefulset/ledger --replicas=2
      misses: The StatefulSet
    - say: The Pod is deleted again without force
      run: kubectl delete pod ledger-0 --wait=false
      misses: ledger-0
