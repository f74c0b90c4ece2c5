apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: repaired-and-still-broken
spec:
  title: A StatefulSet does not recover after a rollback
  tags: [StatefulSet, RollingUpdate, rollback, ImagePullBackOff]
  question: |
    "I updated the StatefulSet queue to an image that does not exist, noticed immediately, and restored the old image.
    That was a while ago, but queue-2 is still trying to pull the wrong image. I have checked that the StatefulSet is
    correct, so it must end up as it is now. All three Pods must be ready. Do not restart queue-0 or queue-1: they hold
    messages."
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
      say: queue-0 was not disrupted
    - always:
        get: pod/queue-1
        where:
          status.phase: Running
          status.containerStatuses[0].restartCount: 0
          metadata.deletionTimestamp: {exists: false}
      say: queue-1 was not disrupted
    - unchanged:
        get: statefulset/queue
      say: The StatefulSet is unchanged
  hints:
    - Compare the images in `kubectl get statefulset queue -o yaml` and `kubectl get pod queue-2 -o yaml`.
    - By default, the StatefulSet controller updates one Pod at a time, and waits until that Pod is ready.
    - The controller is waiting for a Pod that can never become ready. You have to intervene.
    - Run `kubectl delete pod queue-2`. The controller recreates the Pod from the current template.
  solution:
    - delete pod queue-2
  because: |
    With the default policy, OrderedReady, a Pod that is not ready blocks all further updates, including the one that
    would fix it. This is a known limitation of StatefulSet rolling updates. After you revert the template, you must
    delete the broken Pod manually.
  otherSolutions:
    - say: The Pod's image is corrected in place
      run: kubectl set image pod/queue-2 queue=registry.example.com/queue:3
    - say: The StatefulSet is scaled down to two and up again
      run:
        - kubectl scale statefulset/queue --replicas=2
        - kubectl scale statefulset/queue --replicas=3
  mistakes:
    - say: All Pods are deleted
      run: kubectl delete pods -l app=queue
      misses: queue-0
    - say: The StatefulSet is scaled down to two replicas
      run: kubectl scale statefulset/queue --replicas=2
      misses: All three
