apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: identity-that-is-missing
spec:
  title: A Deployment without a single Pod
  question: |
    "I installed the invoice archive from a manifest that the vendor sent. `kubectl get pods` finds nothing of it, there
    is no Pod that I could describe. They say it must run under its own account, `archive`, or their support is void."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/archive
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
      say: The archive is available
    - now:
        get: pods
        selector: app=archive
        where:
          spec.serviceAccountName: archive
          metadata.ownerReferences[0].kind: ReplicaSet
      say: It runs under its own account
  hints:
    - Who makes the Pods of a Deployment? Ask that one why there are none.
    - "`kubectl describe replicaset` tells under Events what the apiserver answered."
    - A Pod is refused if its ServiceAccount does not exist. `kubectl get serviceaccounts`
    - "`kubectl create serviceaccount archive`. After many failed tries the next one may take a while."
  solution:
    - apply -f solution.yaml
  because: |
    Every Pod has an identity, which is a ServiceAccount, and the apiserver looks for it when the Pod is created. The
    ReplicaSet tries again by itself, and waits longer after each failure.
  otherSolutions:
    - say: A restart ends the wait
      run: kubectl create serviceaccount archive && kubectl rollout restart deployment/archive
    - say: An account without a token
      run: >-
        echo '{apiVersion: v1, kind: ServiceAccount, metadata: {name: archive}, automountServiceAccountToken: false}' |
        kubectl apply -f -
  mistakes:
    - say: The default account
      run: kubectl set serviceaccount deployment/archive default
      misses: It runs under
    - say: The account in another namespace
      run: kubectl create serviceaccount archive -n kube-system
      misses: The archive
