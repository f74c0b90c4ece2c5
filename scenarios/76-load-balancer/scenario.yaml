apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: load-balancer
spec:
  title: ClusterIP, NodePort and LoadBalancer
  tags: [Service, ClusterIP, NodePort, LoadBalancer, MetalLB]
  about: |
    A web server has to be reachable from outside the cluster. Its Service starts as type ClusterIP, then becomes a
    NodePort and finally a LoadBalancer. In this cluster, MetalLB assigns the external IP addresses.
  cluster:
    nodes: 2
    addons: [metallb]
  until: 1m30s
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
    - at: 20s
      say: A cluster IP exists only in the forwarding rules of the nodes, so external clients cannot reach it.
      packet: {from: outside, to: 10.96.0.80, answered: 0}
    - at: 30s
      say: A NodePort Service also exposes a port on the nodes.
      ask:
        question: The only Pod is on node-1. Does a request to that port on node-2 succeed?
        choices:
          - text: "Yes"
            right: true
            say: Every node has the Service rules and forwards the connection to the Pod.
          - text: "No"
            say: It would only fail with externalTrafficPolicy set to Local.
      kubectl: patch service web -p '{"spec":{"type":"NodePort","ports":[{"port":80,"nodePort":30080}]}}'
    - at: 40s
      packet: {from: outside, to: "node-2:30080", answered: 1}
    - at: 50s
      say: A LoadBalancer Service adds an external IP that does not depend on any single node.
      ask:
        question: What would happen without MetalLB or a cloud provider?
        choices:
          - text: The change is rejected
            say: The API server does not check whether a controller implements the Service.
          - text: The external IP stays pending
            right: true
            say: Kubernetes has no built-in load balancer.
      kubectl: patch service web -p '{"spec":{"type":"LoadBalancer"}}'
    - at: 1m
      packet: {from: outside, to: 192.168.49.100, answered: 1}
  expect:
    - inTheEnd:
        get: service/web
        where:
          spec.clusterIP: 10.96.0.80
          spec.ports[0].nodePort: 30080
          status.loadBalancer.ingress[0].ip: {exists: true}
      say: in the end, the Service has a cluster IP, a node port and an external IP
