apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: drain-that-is-refused
spec:
  title: A node drain never finishes
  tags: [drain, PodDisruptionBudget, PDB, eviction, cordon]
  question: |
    "A technician is coming to replace the memory in node-2, so the node has to be drained. Every five seconds,
    `kubectl drain node-2 --ignore-daemonsets` reports that it cannot evict a Pod. The login service must have at least
    two available Pods at all times. Do not change the PodDisruptionBudget, and leave node-2 cordoned."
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
      say: node-2 is cordoned
    - now:
        get: pods
        namespace: "*"
        where:
          spec.nodeName: node-2
          metadata.ownerReferences[0].kind: ReplicaSet
        count: 0
      say: No application Pods are left on node-2
    - always:
        get: deployment/login
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two Pods of login stayed available throughout
    - unchanged:
        get: poddisruptionbudget/login
        throughout: true
      say: The PodDisruptionBudget is unchanged
  hints:
    - A drain uses the Eviction API, which rejects an eviction that would violate a PodDisruptionBudget (PDB). Look at
      `kubectl get poddisruptionbudget`.
    - Look at ALLOWED DISRUPTIONS. The PDB requires two available Pods. How many are there?
    - To evict one Pod and keep two available, you need three replicas.
    - Scale login to three replicas, wait until the third Pod is ready, and drain node-2 again.
  solution:
    - cordon node-2
    - scale deployment/login --replicas=3
    - drain node-2 --ignore-daemonsets
  because: |
    A PDB with minAvailable 2 allows no voluntary disruption of a Deployment with two replicas, so the drain retries
    forever. With one extra replica, the drain can evict a Pod, wait until its replacement is ready, and continue.
  otherSolutions:
    - say: A rollout replaces the Pods on the cordoned node
      run: kubectl cordon node-2 && kubectl rollout restart deployment/login
    - say: Two extra replicas during the drain
      run:
        - kubectl scale deployment/login --replicas=4
        - kubectl drain node-2 --ignore-daemonsets
        - kubectl scale deployment/login --replicas=2
  mistakes:
    - say: The PDB is deleted
      run: kubectl delete poddisruptionbudget login && kubectl drain node-2 --ignore-daemonsets
      misses: The PodDisruptionBudget is unchanged
    - say: The drain bypasses the PDB
      run: kubectl drain node-2 --ignore-daemonsets --disable-eviction
      misses: At least two
