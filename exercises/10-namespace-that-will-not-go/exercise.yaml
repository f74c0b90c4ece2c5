apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: namespace-that-will-not-go
spec:
  title: A namespace is stuck in Terminating
  tags: [Namespace, Terminating, finalizers, ConfigMap]
  question: |
    "I deleted the namespace old-shop yesterday, and it is still Terminating. We have permanently removed the backup
    tool that ran there, and we need nothing from that namespace. Can you delete it completely, with everything in it?"
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
    - at: 10s
      kubectl: delete namespace old-shop
  checkDurability: true
  expect:
    - now:
        get: namespace/old-shop
        count: 0
      say: The namespace old-shop is deleted
    - now:
        get: configmaps
        namespace: old-shop
        count: 0
      say: None of its objects are left behind
  hints:
    - The conditions in `kubectl get namespace old-shop -o yaml` show what the deletion is waiting for.
    - The namespace still contains an object. `kubectl get all` does not list every kind. Which kind do the conditions
      name?
    - A finalizer blocks an object's deletion until a controller has cleaned up and removed the finalizer. That
      controller no longer runs.
    - Remove `metadata.finalizers` from the ConfigMap, with `kubectl edit` or a patch that sets the field to null.
  solution:
    - 'patch configmap backup-state -n old-shop --type=merge -p ''{"metadata":{"finalizers":null}}'''
  because: |
    A namespace is deleted only after all of its objects, and an object only after its last finalizer is removed.
    Normally the controller that added a finalizer removes it. If that controller is gone, remove the finalizer
    yourself, after checking that nothing is left to clean up.
  otherSolutions:
    - say: A JSON patch
      run: >-
        kubectl patch configmap backup-state -n old-shop --type=json -p
        '[{"op":"remove","path":"/metadata/finalizers/0"}]'
    - say: The ConfigMap is replaced by one without the finalizer
      run: kubectl create configmap backup-state -n old-shop --dry-run=client -o yaml | kubectl replace -f -
  mistakes:
    - say: A forced deletion
      run: kubectl delete configmap backup-state -n old-shop --force --grace-period=0 --wait=false
      misses: The namespace
    - say: The namespace's finalizers are removed instead of the ConfigMap's
      run: "kubectl patch namespace old-shop --type=merge -p 'metadata: {finalizers: null}'"
      misses: None of its
