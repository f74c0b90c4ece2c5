apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: drain-that-is-refused
spec:
  title: A machine that cannot be emptied
  question: |
    "The technician comes for the memory of node-2, so it has to be empty. `kubectl drain node-2 --ignore-daemonsets`
    says that it cannot evict a Pod, and says so again every five seconds. The login must not go below two Pods for a
    moment, that is what the rule is there for. Leave the PodDisruptionBudget as it is, and leave node-2 cordoned."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: node/node-2
        where:
          spec.unschedulable: true
      say: node-2 takes no new Pods
    - now:
        get: pods
        namespace: "*"
        where:
          spec.nodeName: node-2
          metadata.ownerReferences[0].kind: ReplicaSet
        count: 0
      say: No Pod of an application is left on node-2
    - always:
        get: deployment/login
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two Pods of login were available all the while
    - always:
        get: poddisruptionbudget/login
        where:
          spec.minAvailable: 2
          spec.selector.matchLabels.app: login
      say: The rule that protects login is what it was
  hints:
    - A drain evicts Pods, and an eviction asks first whether it may. `kubectl get poddisruptionbudget` shows who can
      say no.
    - Look at ALLOWED DISRUPTIONS. Two Pods must be there, and how many are there?
    - To take one away and keep two, there have to be three.
    - Scale login to three, wait until the third is ready, and drain node-2 again.
  solution:
    - cordon node-2
    - scale deployment/login --replicas=3
    - drain node-2 --ignore-daemonsets
  because: |
    A PodDisruptionBudget of two on two Pods allows no disruption at all, so no drain ever ends. One Pod more than the
    budget demands gives the drain room: it evicts one, waits for its successor, and goes on.
  otherSolutions:
    - say: A rollout moves the Pods
      run: kubectl cordon node-2 && kubectl rollout restart deployment/login
    - say: Two Pods more, for the time of the drain
      run:
        - kubectl scale deployment/login --replicas=4
        - kubectl drain node-2 --ignore-daemonsets
        - kubectl scale deployment/login --replicas=2
  mistakes:
    - say: The budget is deleted
      run: kubectl delete poddisruptionbudget login && kubectl drain node-2 --ignore-daemonsets
      misses: The rule
    - say: The budget is not asked
      run: kubectl drain node-2 --ignore-daemonsets --disable-eviction
      misses: At least two
