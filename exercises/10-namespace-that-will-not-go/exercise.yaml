apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: namespace-that-will-not-go
spec:
  title: A namespace that has been Terminating since yesterday
  question: |
    "I deleted the namespace old-shop, and the command still hangs. The backup tool that we had there is gone for good;
    everything in that namespace may go, too. How do I get rid of it?"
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
      say: The namespace old-shop is gone
    - now:
        get: configmaps
        namespace: old-shop
        count: 0
      say: Nothing of it is left behind
  hints:
    - "`kubectl get namespace old-shop -o yaml`: its conditions say what the deletion waits for."
    - Something is left in it. `kubectl get all` does not show every kind; which one do the conditions name?
    - A finalizer is a promise that somebody will still tidy up. Whoever made this one does not run any more.
    - "Remove `metadata.finalizers` from the ConfigMap: `kubectl edit`, or a patch that sets it to null."
  solution:
    - 'patch configmap backup-state -n old-shop --type=merge -p ''{"metadata":{"finalizers":null}}'''
  because: |
    A namespace goes when all that is in it is gone, and an object goes when its last finalizer is removed. That is the
    work of the program that added it. Without that program it is yours, once you know that nothing is left to tidy up.
  otherSolutions:
    - say: A JSON patch
      run: >-
        kubectl patch configmap backup-state -n old-shop --type=json -p
        '[{"op":"remove","path":"/metadata/finalizers/0"}]'
    - say: The ConfigMap is replaced by one without the finalizer
      run: kubectl create configmap backup-state -n old-shop --dry-run=client -o yaml | kubectl replace -f -
  mistakes:
    - say: Deleting by force
      run: kubectl delete configmap backup-state -n old-shop --force --grace-period=0 --wait=false
      misses: The namespace
    - say: The finalizers of the namespace, not of what is in it
      run: "kubectl patch namespace old-shop --type=merge -p 'metadata: {finalizers: null}'"
      misses: Nothing of it
