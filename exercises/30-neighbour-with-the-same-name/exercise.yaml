apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: neighbour-with-the-same-name
spec:
  title: Every other customer sees a test page
  question: |
    "Since Jo tries out the new front page in our namespace, every other customer lands there! Jo's Deployment is called
    front-test and must go on running. But the Service front is for customers, and they should see front only."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: service/front
        where:
          spec.selector:
            partOf: {get: deployment/front, field: spec.template.metadata.labels}
            not: {partOf: {get: deployment/front-test, field: spec.template.metadata.labels}}
      say: The Service front sends customers to the front page only, also after its next release
    - request: {from: outside, to: "node-1:30080/"}
      say: Customers get an answer
    - now:
        get: deployment/front
        where: {status.availableReplicas: {atLeast: 1}}
      say: The front page is available
    - now:
        get: deployment/front-test
        where: {status.availableReplicas: 1}
      say: Jo's test page runs on
  hints:
    - "`kubectl get endpointslices` shows how many Pods the Service front knows. Whose are they?"
    - A Service does not ask who made a Pod. Compare its selector with `kubectl get pods --show-labels`.
    - Both have app=front. Which label do only the customers' Pods have?
    - "Add `track: stable` to the Service's selector."
  solution:
    - 'patch service front -p ''{"spec":{"selector":{"app":"front","track":"stable"}}}'''
  because: |
    Whatever bears the labels belongs to the Service. That is how a canary release works, on purpose; by accident it is
    a test page for every other customer. The more exact selector makes the difference.
  otherSolutions:
    - say: Only the track, and a second Pod for the customers
      run: kubectl set selector service front track=stable && kubectl scale deployment/front --replicas=2
    - say: Jo's Pods get another label
      run: kubectl delete deployment front-test && kubectl create deployment front-test --image=nginx:1.28
  mistakes:
    - say: The other track
      run: "kubectl patch service front -p 'spec: {selector: {track: test}}'"
      misses: The Service front
    - say: Jo's page is scaled to nothing
      run: kubectl scale deployment/front-test --replicas=0
      misses: Jo's test
