apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: over-the-quota
spec:
  title: Two of four Pods do not even exist
  question: |
    "I scaled our search to four. There are two Pods, and no others, not even Pending ones. The nodes are half empty!
    The platform team says our share of the cluster stays as it is, and that search never uses more than 200m of CPU.
    Keep a CPU request of at least 50m, and do not throttle it below 200m."
  cluster:
    nodes: 3
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/search
        namespace: team-search
        where:
          status.availableReplicas: 4
          status.updatedReplicas: 4
          spec.replicas: 4
          spec.template.spec.containers[0].image: example.com/search:5
      say: Four Pods of search are available
    - always:
        get: resourcequota/team-search
        namespace: team-search
        where:
          spec.hard[requests.cpu]: "1"
      say: The team's share is what it was
    - now:
        get: pods
        namespace: team-search
        selector: app=search
        where:
          spec.containers[0].resources.requests.cpu: {not: {atLeast: 50m}}
          metadata.deletionTimestamp: {exists: false}
        count: 0
      say: Every Pod still reserves CPU for its work
    - now:
        get: deployment/search
        namespace: team-search
        where:
          spec.template.spec.containers[0].resources.limits.cpu: {not: {above: 0, below: 200m}}
      say: No CPU limit throttles it
  hints:
    - No Pod, so nothing to describe. Who should have made it? A Deployment has a ReplicaSet make its Pods.
    - "`kubectl -n team-search describe replicaset` says why it could not."
    - "`kubectl -n team-search describe resourcequota` shows what the team has, and what is used of it."
    - Four Pods share one CPU if none requests more than 250m. `kubectl set resources` changes requests.
  solution:
    - set resources deployment/search -n team-search --requests=cpu=200m
  because: |
    A quota is checked when an object is created, long before the scheduler. What would exceed it is refused, and the
    refusal is told to whoever asked: here the ReplicaSet, which writes an event and tries again later.
  otherSolutions:
    - say: Exactly a quarter of the share
      run: kubectl set resources deployment/search -n team-search --requests=cpu=0.25
    - say: Only a limit, which becomes the request
      run: >-
        kubectl patch deployment/search -n team-search -p 'spec: {template: {spec: {containers: [{name: search,
        resources: {requests: null, limits: {cpu: 200m}}}]}}}'
  mistakes:
    - say: The quota is deleted
      run: kubectl delete resourcequota team-search -n team-search
      misses: The team's share
    - say: A request of 0
      run: kubectl set resources deployment/search -n team-search --requests=cpu=0
      misses: Every Pod
    - say: A limit below what it uses
      run: kubectl set resources deployment/search -n team-search --requests=cpu=60m --limits=cpu=60m
      misses: No CPU limit
