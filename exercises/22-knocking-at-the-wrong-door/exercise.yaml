apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: knocking-at-the-wrong-door
spec:
  title: A Service with endpoints refuses connections
  tags: [Service, targetPort, EndpointSlice, ports]
  question: |
    "The selector of the Service magazine matches its Pods, and the Service has two endpoints. Still, every client gets
    `connection refused`, including the Pod customer. The two Pods run plain nginx with the default configuration.
    Customers use http://magazine:8000, and that URL must not change. Keep both Pods and their image."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: customer, to: "http://magazine:8000/"}
      say: The Pod customer gets the page from http://magazine:8000
    - now:
        get: deployment/magazine
        where:
          status.availableReplicas: 2
          spec.template.spec.containers[0].image: nginx:1.27
      say: Two plain nginx Pods still serve the page
    - now:
        get: service/magazine
        where:
          spec.selector: {partOf: {get: deployment/magazine, field: spec.template.metadata.labels}}
      say: The Service still selects those Pods
  hints:
    - An endpoint is an IP address and a port. Check both in `kubectl get endpointslices`.
    - "Send a request directly to a Pod: `kubectl exec customer -- curl -s ADDRESS:PORT`. Which port does nginx listen
      on?"
    - Clients connect to a Service's `port`. The Service forwards the traffic to `targetPort` on the Pods.
    - "Set `targetPort: 80` in the Service, and keep `port: 8000`."
  solution:
    - 'patch service magazine -p ''{"spec":{"ports":[{"port":8000,"targetPort":80}]}}'''
  because: |
    If targetPort is omitted, it defaults to the value of port. Kubernetes does not check that a process listens there.
    A Pod receives traffic as soon as it is Ready, and without a readiness probe it is Ready as soon as its containers
    run.
  otherSolutions:
    - say: A named port
      run: >-
        kubectl patch deployment/magazine -p 'spec: {template: {spec: {containers: [{name: web, ports: [{name: http,
        containerPort: 80}]}]}}}' && kubectl patch service magazine -p 'spec: {ports: [{port: 8000, targetPort: http}]}'
    - say: A new Service
      run: kubectl delete service magazine && kubectl expose deployment magazine --port=8000 --target-port=80
  mistakes:
    - say: The Pod declares a port that nginx does not listen on
      run: >-
        kubectl patch deployment/magazine -p 'spec: {template: {spec: {containers: [{name: web, ports: [{containerPort:
        8000}]}]}}}'
      misses: The Pod customer
    - say: The Service moves to port 80
      run: kubectl delete service magazine && kubectl expose deployment magazine --port=80
      misses: The Pod customer
