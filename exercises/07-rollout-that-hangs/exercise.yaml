apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: rollout-that-hangs
spec:
  title: A release that does not get on
  question: |
    "I have just released version 8 of the checkout, and the rollout hangs. I need ten minutes of peace to look into it.
    Bring back what ran before, please, and without a moment in which customers cannot pay: two Pods at least, always."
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
      say: Three Pods of checkout run the version from before, and no other
    - always:
        get: deployment/checkout
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two Pods were available all the while
  hints:
    - "`kubectl rollout status deployment/checkout` says what it waits for."
    - The old Pods still run, since a Deployment takes them away only when new ones are ready. Deleting anything would
      make it worse.
    - "`kubectl rollout history deployment/checkout` lists the versions that a Deployment remembers."
    - "`kubectl rollout undo` goes back to the one before."
  solution:
    - rollout undo deployment/checkout
  because: |
    Every template of a Deployment has a ReplicaSet, and the old ones stay with no Pods. To undo is to scale the one
    before up again, under the same rules as every rollout: no more Pods are missing than maxUnavailable allows.
  otherSolutions:
    - say: The old image is set again
      run: kubectl set image deployment/checkout checkout=registry.example.com/checkout:7
    - say: The old manifest is applied
      run: kubectl apply -f start.yaml
  mistakes:
    - say: The Deployment is made anew
      run:
        - kubectl delete deployment checkout
        - kubectl apply -f start.yaml
      misses: At least two
    - say: The rollout is only paused
      run: kubectl rollout pause deployment/checkout
      misses: Three Pods
