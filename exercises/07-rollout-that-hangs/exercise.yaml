apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: rollout-that-hangs
spec:
  title: A stuck rollout
  tags: [Deployment, rollout, rollback, ReplicaSet, revision]
  question: |
    "I just rolled out version 8 of the checkout service, and the rollout is stuck. Please restore the previous version
    while I investigate. Customers must be able to pay throughout, so at least two Pods have to stay available at all
    times."
  cluster:
    nodes: 2
    registries:
      - publish: registry.example.com/checkout:7
      - delete: registry.example.com/checkout:8
  until: 3m
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
    - at: 1m
      kubectl: set image deployment/checkout checkout=registry.example.com/checkout:8
  checkDurability: true
  expect:
    - now:
        get: deployment/checkout
        where:
          status.updatedReplicas: 3
          status.availableReplicas: 3
          status.replicas: 3
          spec.template.spec.containers[0].image: registry.example.com/checkout:7
      say: Three Pods of checkout run the previous version, and no others exist
    - always:
        get: deployment/checkout
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two Pods stayed available throughout
  hints:
    - "`kubectl rollout status deployment/checkout` shows what the rollout is waiting for."
    - The old Pods are still running, because no new Pod is ready and maxUnavailable (25% of three replicas) rounds
      down to 0. Do not delete anything.
    - "`kubectl rollout history deployment/checkout` lists the Deployment's revisions."
    - "`kubectl rollout undo` rolls back to the previous revision."
  solution:
    - rollout undo deployment/checkout
  because: |
    A Deployment has one ReplicaSet for each revision of its Pod template, and keeps the old ones scaled to zero. A
    rollback restores the previous template and scales its ReplicaSet up. It follows the same rules as any rollout, so
    no more Pods are unavailable than maxUnavailable allows.
  otherSolutions:
    - say: The old image is set again
      run: kubectl set image deployment/checkout checkout=registry.example.com/checkout:7
    - say: The old manifest is applied
      run: kubectl apply -f start.yaml
  mistakes:
    - say: The Deployment is deleted and recreated
      run:
        - kubectl delete deployment checkout
        - kubectl apply -f start.yaml
      misses: At least two
    - say: The rollout is only paused
      run: kubectl rollout pause deployment/checkout
      misses: Three Pods
