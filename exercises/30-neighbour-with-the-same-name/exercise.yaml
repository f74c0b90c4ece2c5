apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: neighbour-with-the-same-name
spec:
  title: Half of the customers see a test page
  tags: [Service, selector, labels, EndpointSlice]
  question: |
    "Since Jo started testing the new front page in our namespace, half of our customers see the test page. Jo's
    Deployment, front-test, must keep running. The Service front should send customers only to the Deployment front,
    including after future rollouts."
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
      say: The Service selects only Pods of the Deployment front, including future ones
    - request: {from: outside, to: "node-1:30080/"}
      say: Customers get a response
    - now:
        get: deployment/front
        where: {status.availableReplicas: {atLeast: 1}}
      say: The front page is available
    - now:
        get: deployment/front-test
        where: {status.availableReplicas: 1}
      say: Jo's test page is still running
  hints:
    - "`kubectl get endpointslices` lists the endpoints of the Service front. Which Pods do they belong to?"
    - A Service ignores which Deployment owns a Pod. Compare its selector with `kubectl get pods --show-labels`.
    - The Pods of both Deployments have the label app=front. Which label do only the production Pods have?
    - "Add `track: stable` to the Service's selector."
  solution:
    - 'patch service front -p ''{"spec":{"selector":{"app":"front","track":"stable"}}}'''
  because: |
    A Service sends traffic to every ready Pod that matches its selector, whatever the Pod's owner. A canary deployment
    uses this on purpose. Here it happened by accident, and a more specific selector excludes the test Pods.
  otherSolutions:
    - say: A selector with only the track label, and a second production Pod
      run: kubectl set selector service front track=stable && kubectl scale deployment/front --replicas=2
    - say: Jo's Pods get another label
      run: kubectl delete deployment front-test && kubectl create deployment front-test --image=nginx:1.28
  mistakes:
    - say: The Service selects the test track
      run: "kubectl patch service front -p 'spec: {selector: {track: test}}'"
      misses: The Service selects
    - say: Jo's Deployment is scaled to zero
      run: kubectl scale deployment/front-test --replicas=0
      misses: Jo's test
