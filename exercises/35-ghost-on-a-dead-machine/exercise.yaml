apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: ghost-on-a-dead-machine
spec:
  title: The ledger waits for a machine that burned down
  question: |
    "node-2 is gone. Really gone: there was smoke. The web servers came up elsewhere by themselves, but ledger-0 has
    been Terminating ever since, and there is no new one. Its data is on the network, nothing is lost. Please bring it
    back."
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
      say: ledger-0 runs again, on a machine that exists
    - now:
        get: statefulset/ledger
        where:
          spec.replicas: 1
          status.readyReplicas: 1
      say: The StatefulSet has the one Pod that it wants
  hints:
    - A Pod is gone when its kubelet says that its containers have ended. Who should say so here?
    - Of a StatefulSet there must never be two Pods with one name, so it makes no new one while the old one might live.
    - You know more than the cluster, namely that the machine will not come back. Tell it so.
    - "`kubectl delete pod ledger-0 --force --grace-period=0`, or delete the Node: `kubectl delete node node-2`."
  solution:
    - delete pod ledger-0 --force --grace-period=0
  because: |
    A silent machine may be dead, or only cut off and still writing. A Deployment does not mind two Pods for a while; a
    StatefulSet does, and waits. To delete by force is to promise that the old Pod is dead. After a mere network failure
    that would be a lie, with two ledgers as its result.
  otherSolutions:
    - say: The Node is deleted
      run: kubectl delete node node-2
    - say: The node is declared out of service
      run: kubectl taint nodes node-2 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
  mistakes:
    - say: A second ledger
      run: kubectl scale statefulset/ledger --replicas=2
      misses: The StatefulSet
    - say: The Pod is deleted once more
      run: kubectl delete pod ledger-0 --wait=false
      misses: ledger-0
