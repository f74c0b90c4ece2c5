apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: repaired-and-still-broken
spec:
  title: The mistake is mended, and the Pod does not care
  question: |
    "I gave our queue an image that does not exist, noticed it at once, and put the old one back. That was a while ago,
    and queue-2 still asks for the wrong image. The StatefulSet is right, I have checked three times! Leave the other
    two alone, they hold messages."
  cluster:
    nodes: 2
    registries:
      - publish: registry.example.com/queue:3
      - delete: registry.example.com/queue:4
  until: 3m
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
    - at: 1m
      kubectl: patch statefulset queue -p '{"spec":{"template":{"spec":{"containers":[{"name":"queue","image":"registry.example.com/queue:4"}]}}}}'
    - at: 2m
      kubectl: patch statefulset queue -p '{"spec":{"template":{"spec":{"containers":[{"name":"queue","image":"registry.example.com/queue:3"}]}}}}'
  checkDurability: true
  expect:
    - now:
        get: statefulset/queue
        where:
          spec.replicas: 3
          status.readyReplicas: 3
          status.updatedReplicas: 3
      say: All three Pods of the queue are ready
    - always:
        get: pod/queue-0
        where:
          status.phase: Running
          status.containerStatuses[0].restartCount: 0
          metadata.deletionTimestamp: {exists: false}
      say: queue-0 was left alone
    - always:
        get: pod/queue-1
        where:
          status.phase: Running
          status.containerStatuses[0].restartCount: 0
          metadata.deletionTimestamp: {exists: false}
      say: queue-1 was left alone
  hints:
    - "`kubectl get statefulset queue -o yaml` and `kubectl get pod queue-2 -o yaml`: which image stands where?"
    - A StatefulSet replaces one Pod at a time, and waits until that one is ready before it does anything else.
    - It waits for a Pod that can never become ready. Who could end this?
    - "`kubectl delete pod queue-2`. Its successor comes from the template as it is now."
  solution:
    - delete pod queue-2
  because: |
    A StatefulSet keeps an order, and a broken Pod holds up the order: also the update that would repair it. That is a
    known limit of its rolling updates, and the way out is to delete the broken Pod by hand.
  otherSolutions:
    - say: The Pod's image is corrected in place
      run: kubectl set image pod/queue-2 queue=registry.example.com/queue:3
    - say: Down to two and up again
      run:
        - kubectl scale statefulset/queue --replicas=2
        - kubectl scale statefulset/queue --replicas=3
  mistakes:
    - say: All Pods are deleted
      run: kubectl delete pods -l app=queue
      misses: queue-0
    - say: Two are enough
      run: kubectl scale statefulset/queue --replicas=2
      misses: All three
