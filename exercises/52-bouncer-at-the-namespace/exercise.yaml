apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: bouncer-at-the-namespace
spec:
  title: It runs everywhere but in payments
  question: |
    "The same Deployment runs in every other namespace. In payments it was accepted, with a long warning that I did not
    read, and there is no Pod. The auditors have set up that namespace; we must not touch it."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/receipts
        namespace: payments
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
      say: receipts is available in payments
    - always:
        get: namespace/payments
        where:
          metadata.labels[pod-security.kubernetes.io/enforce]: restricted
          metadata.labels[pod-security.kubernetes.io/enforce-version]: {exists: false}
      say: The namespace was as strict all the while
  hints:
    - "`kubectl -n payments describe replicaset` has the warning again, as the reason for a refusal."
    - >-
      It names four things, each with the field that is missing. `kubectl get namespace payments --show-labels` shows
      who demands them.
    - >-
      The container's securityContext needs allowPrivilegeEscalation false, capabilities that drop ALL, runAsNonRoot,
      and the seccompProfile RuntimeDefault. busybox also needs a runAsUser.
  solution: >-
    patch deployment/receipts -n payments -p 'spec: {template: {spec: {containers: [{name: receipts, securityContext:
    {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, runAsNonRoot: true, runAsUser: 1000, seccompProfile:
    {type: RuntimeDefault}}}]}}}'
  because: |
    Pod Security admission holds every new Pod against the level in its namespace's label. A Deployment is no Pod, so it
    only earns a warning; the refusal goes to its ReplicaSet.
  otherSolutions:
    - say: User and profile stand at the Pod
      run: >-
        kubectl patch deployment/receipts -n payments -p 'spec: {template: {spec: {securityContext: {runAsNonRoot: true,
        runAsUser: 7, seccompProfile: {type: RuntimeDefault}}, containers: [{name: receipts, securityContext:
        {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]}}}'
    - say: With the one capability that is allowed
      run: >-
        kubectl patch deployment/receipts -n payments -p 'spec: {template: {spec: {containers: [{name: receipts,
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]},
        runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}}]}}}'
  mistakes:
    - say: The level is lowered
      run: kubectl label namespace payments pod-security.kubernetes.io/enforce=baseline --overwrite
      misses: The namespace
    - say: Admitted, but the image's user is root
      run: >-
        kubectl patch deployment/receipts -n payments -p 'spec: {template: {spec: {containers: [{name: receipts,
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, runAsNonRoot: true,
        seccompProfile: {type: RuntimeDefault}}}]}}}'
      misses: receipts
