apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: knocking-at-the-wrong-door
spec:
  title: The Service has endpoints, and still refuses
  question: |
    "I have learned my lesson and checked: the labels fit, and the Service has two endpoints. Still `connection
    refused`, from the Pod customer and from everywhere. The page itself is plain nginx as it comes. Customers use
    http://magazine:8000, and that has to stay."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: customer, to: "http://magazine:8000/"}
      say: The customer gets the page from http://magazine:8000
    - now:
        get: deployment/magazine
        where:
          status.availableReplicas: 2
          spec.template.spec.containers[0].image: nginx:1.27
      say: The page is still served by two plain nginx
    - now:
        get: service/magazine
        where:
          spec.selector: {partOf: {get: deployment/magazine, field: spec.template.metadata.labels}}
      say: The Service still selects those Pods
  hints:
    - An endpoint is an address and a port. Look at both in `kubectl get endpointslices`.
    - "Ask a Pod directly: `kubectl exec customer -- curl -s ADDRESS:PORT`. At which port does nginx answer?"
    - A Service has two ports. `port` is its own, and `targetPort` is where the program listens.
    - "Set `targetPort: 80` in the Service, and leave `port: 8000`."
  solution:
    - 'patch service magazine -p ''{"spec":{"ports":[{"port":8000,"targetPort":80}]}}'''
  because: |
    Without a targetPort a Service sends requests to the port that it has itself. Nothing checks whether somebody
    listens there: a Pod is an endpoint as soon as it is ready, and without a readiness probe that is when it runs.
  otherSolutions:
    - say: A port with a name
      run: >-
        kubectl patch deployment/magazine -p 'spec: {template: {spec: {containers: [{name: web, ports: [{name: http,
        containerPort: 80}]}]}}}' && kubectl patch service magazine -p 'spec: {ports: [{port: 8000, targetPort: http}]}'
    - say: A new Service
      run: kubectl delete service magazine && kubectl expose deployment magazine --port=8000 --target-port=80
  mistakes:
    - say: The Pod declares a port at which nginx does not listen
      run: >-
        kubectl patch deployment/magazine -p 'spec: {template: {spec: {containers: [{name: web, ports: [{containerPort:
        8000}]}]}}}'
      misses: The customer
    - say: The Service moves to port 80
      run: kubectl delete service magazine && kubectl expose deployment magazine --port=80
      misses: The customer
