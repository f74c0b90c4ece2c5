apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: two-for-one-port
spec:
  title: The second proxy finds no place
  question: |
    "We have one machine and want two Pods of the proxy on it, so that one is left when the other one crashes. The
    second is Pending, with a complaint about ports. Customers come to port 30088 of node-1 nowadays, if that matters."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/proxy
        where:
          spec.replicas: 2
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.unavailableReplicas: {exists: false}
      say: Two Pods of the proxy are available
    - request: {from: outside, to: "node-1:30088"}
      say: Customers get an answer at port 30088
  hints:
    - "What does the scheduler say? `kubectl describe pod`, of the one that is Pending."
    - Pods have addresses of their own, so two of them may both listen at port 80. A port of the machine exists once.
    - "Look for hostPort in the Deployment. Does anybody still need it, with the Service that there is?"
    - Remove the hostPort. The old Pod holds that port until it has ended, and this Deployment ends it first.
  solution:
    - 'patch deployment proxy --type=json -p ''[{"op":"remove","path":"/spec/template/spec/containers/0/ports/0/hostPort"}]'''
  because: |
    hostPort ties a Pod to a port of its machine, so there can be one Pod per machine and no more. A Service of type
    NodePort has a port on every machine as well, and hands requests to any number of Pods.
  otherSolutions:
    - say: No ports at all
      run: "kubectl patch deployment/proxy -p 'spec: {template: {spec: {containers: [{name: nginx, ports: null}]}}}'"
    - say: A hostPort of 0, which is none
      run: >-
        kubectl patch deployment/proxy -p 'spec: {template: {spec: {containers: [{name: nginx, ports: [{containerPort:
        80, hostPort: 0}]}]}}}'
  mistakes:
    - say: Another hostPort
      run: >-
        kubectl patch deployment/proxy -p 'spec: {template: {spec: {containers: [{name: nginx, ports: [{containerPort:
        80, hostPort: 8080}]}]}}}'
      misses: Two Pods
    - say: One is enough
      run: kubectl scale deployment/proxy --replicas=1
      misses: Two Pods
