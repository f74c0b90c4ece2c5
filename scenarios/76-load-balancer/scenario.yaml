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
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [service/web, outside]
          mark: pod/web-*
          title: A web server
          say: Pod {marked} on {node} is a web server. Users outside the cluster need to reach it.
        - mark: addresses
          title: ClusterIP
          say: >-
            A **Service** forwards connections to its **endpoints**, here one Pod. With the default type, **ClusterIP**,
            its only address is the cluster IP.
    - at: 20s
      packet: {from: outside, to: 10.96.0.80, answered: 0}
      stops:
        - see: client_request
          mark: failure
          title: Only inside the cluster
          say: >-
            A request from outside to the cluster IP fails. That address exists only in the forwarding rules of the
            nodes.
    - at: 30s
      kubectl: patch service web -p '{"spec":{"type":"NodePort","ports":[{"port":80,"nodePort":30080}]}}'
      stops:
        - see: output
          after: 3s
          mark: node-ports
          title: NodePort
          say: >-
            You change the type to **NodePort**. The Service keeps its cluster IP, and also gets a **node port**: a port
            at a node's own address.
          ask:
            question: The only Pod is on node-1. Does a request to the node port on node-2 succeed?
            choices:
              - text: "Yes"
                right: true
                say: Every node has the Service's rules and forwards the connection to the Pod.
              - text: "No"
                say: By default, a node also forwards to Pods on other nodes.
    - at: 40s
      packet: {from: outside, to: "node-2:30080", answered: 1}
      stops:
        - see: client_request
          mark: node-ports
          title: Every node forwards
          say: >-
            The request to `{to}` succeeds. Every node accepts connections on the node port, and forwards them to Pod
            {pod}.
          note: But users must know a node's address, and that node can fail.
    - at: 50s
      kubectl: patch service web -p '{"spec":{"type":"LoadBalancer"}}'
      stops:
        - see: output
          after: 3s
          mark: external-ip
          title: LoadBalancer
          say: >-
            You change the type to **LoadBalancer**. The Service gets an **external IP**, which does not depend on any
            single node.
          note: Here, the add-on MetalLB assigns it. In a cloud, the provider does.
          ask:
            question: What would happen without MetalLB or a cloud provider?
            choices:
              - text: The change is rejected
                say: The API server does not check whether a controller implements the Service.
              - text: The external IP stays pending
                right: true
                say: Kubernetes has no built-in load balancer.
    - at: 1m
      packet: {from: outside, to: 192.168.49.100, answered: 1}
      stops:
        - see: client_request
          mark: external-ip
          title: The external IP works
          say: A request from outside to `{to}` reaches Pod {pod}. This is the address to give to users.
          note: With MetalLB, one node accepts the packets for this address, without using its node port.
        - mark: addresses
          title: Each type adds an address
          say: >-
            The types build on each other. This LoadBalancer Service has a cluster IP, a node port and an external IP.
  expect:
    - inTheEnd:
        get: service/web
        where:
          spec.clusterIP: 10.96.0.80
          spec.ports[0].nodePort: 30080
          status.loadBalancer.ingress[0].ip: {exists: true}
      say: in the end, the Service has a cluster IP, a node port and an external IP
