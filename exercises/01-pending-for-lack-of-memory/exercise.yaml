apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: pending-for-lack-of-memory
spec:
  title: One of three Pods never starts
  question: |
    "We moved the report service to the small cluster this morning. Two of its three Pods came up at once, the third has
    been Pending ever since. It uses 300 MB on a bad day. Can you get all three running? We cannot buy machines. At
    least two Pods must stay available while you work."
  cluster:
    nodes:
      - {name: node-1, memory: 4Gi}
      - {name: node-2, memory: 4Gi}
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/report
        where:
          status.availableReplicas: 3
          spec.replicas: 3
          status.unavailableReplicas: {exists: false}
          spec.template.spec.containers[0].image: example.com/report:2.1
      say: Three Pods of report are available
    - always:
        get: deployment/report
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two of them were available all the while
    - now:
        get: pods
        selector: app=report
        where:
          spec.containers[0].resources.requests.memory: {not: {atLeast: 300M}}
          spec.resources.requests.memory: {not: {atLeast: 300M}}
          metadata.deletionTimestamp: {exists: false}
        count: 0
      say: Every Pod still reserves the memory of a bad day
    - now: {get: nodes, count: {max: 2}}
      say: No machine was bought
  hints:
    - A Pod that is Pending has no node yet. `kubectl describe pod` ends with what the scheduler says about it.
    - Compare what the Pod asks for with what `kubectl describe node` lists under "Allocated resources".
    - A request is a reservation, whatever the program really uses. 2500Mi fits only once on a node of 4 GiB.
    - "Lower `resources.requests.memory` in the Deployment: `kubectl edit deployment report`."
  solution:
    - set resources deployment/report --requests=memory=400Mi
  because: |
    The scheduler adds up requests, not use. Three times 2500Mi do not fit on two nodes of 4 GiB, though they are nearly
    idle. A request near the real use leaves room for the third Pod.
  otherSolutions:
    - say: A request in bytes, and a limit
      run: kubectl set resources deployment/report --requests=memory=314572800 --limits=memory=1Gi
    - say: Only a limit, which becomes the request
      run: >-
        kubectl patch deployment/report -p 'spec: {template: {spec: {containers: [{name: report, resources: {requests:
        null, limits: {memory: 0.5Gi}}}]}}}'
  mistakes:
    - say: A request of 0
      run: kubectl set resources deployment/report --requests=memory=0 --limits=memory=0
      misses: Every Pod
    - say: Less than the program needs
      run: kubectl set resources deployment/report --requests=memory=100Mi
      misses: Every Pod
    - say: Two Pods are enough
      run: kubectl scale deployment/report --replicas=2
      misses: Three Pods
