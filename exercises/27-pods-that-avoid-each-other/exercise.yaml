apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: pods-that-avoid-each-other
spec:
  title: Three replicas, two machines
  question: |
    "For the election night I need three Pods of results instead of two. The third one is Pending, though both machines
    are bored. Restart them as you like until tonight. They should be spread as well as it goes, so that one dead
    machine never takes all of them."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
    - at: 30s
      kubectl: scale deployment/results --replicas=3
  checkDurability: true
  expect:
    - now:
        get: deployment/results
        where:
          spec.replicas: 3
          status.availableReplicas: 3
          status.updatedReplicas: 3
          status.unavailableReplicas: {exists: false}
      say: Three Pods of results are available
    - now:
        get: pods
        selector: app=results
        where:
          spec.nodeName: node-1
          status.phase: Running
          metadata.ownerReferences[0].kind: ReplicaSet
          metadata.deletionTimestamp: {exists: false}
      say: At least one is on node-1
    - now:
        get: pods
        selector: app=results
        where:
          spec.nodeName: node-2
          status.phase: Running
          metadata.ownerReferences[0].kind: ReplicaSet
          metadata.deletionTimestamp: {exists: false}
      say: At least one is on node-2
  hints:
    - "`kubectl describe pod` of the one that is Pending: which rule do both nodes break?"
    - The Deployment has a podAntiAffinity. Read what it demands of two Pods and one hostname.
    - "`required…` is a must, `preferred…` a wish. With a must, three Pods need three machines."
    - "Replace the rule by a wish, or by `topologySpreadConstraints` with `maxSkew: 1` for kubernetes.io/hostname."
  solution:
    - apply -f solution.yaml
  because: |
    A required rule is kept even if a Pod never runs for it. maxSkew says how uneven the nodes may be: with 1, two and
    one is fine, and three and none is not.
  otherSolutions:
    - say: A wish in place of the rule
      run: >-
        kubectl patch deployment/results -p 'spec: {template: {spec: {affinity: {podAntiAffinity:
        {requiredDuringSchedulingIgnoredDuringExecution: null, preferredDuringSchedulingIgnoredDuringExecution:
        [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app:
        results}}}}]}}}}}'
    - say: No rule, since the scheduler spreads by default
      run: "kubectl patch deployment/results -p 'spec: {template: {spec: {affinity: null}}}'"
  mistakes:
    - say: All on one machine
      run: "kubectl patch deployment/results -p 'spec: {template: {spec: {affinity: null, nodeName: node-1}}}'"
      misses: At least one is on node-2
    - say: Back to two
      run: kubectl scale deployment/results --replicas=2
      misses: Three Pods
    - say: All on one node, and a bare Pod on the other
      run: >-
        kubectl patch deployment/results -p 'spec: {template: {spec: {affinity: null, nodeName: node-1}}}' && kubectl
        run extra --image=nginx:1.27 --labels=app=results --overrides='{"spec": {"nodeName": "node-2"}}'
      misses: At least one is on node-2
