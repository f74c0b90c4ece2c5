apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: path-of-a-packet
spec:
  title: The path of a packet to a Service
  tags: [Service, EndpointSlice, kube-proxy, iptables, DNAT, ClusterIP]
  about: |
    No process listens on the IP address of a Service. On every node, kube-proxy writes rules into the kernel, which
    send each connection to one of the Service's Pods.
  seed: 4
  cluster:
    nodes: 3
  until: 2m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/pods.yaml
      stops: []
    - at: 20s
      kubectl: expose deployment web --port=80
      stops:
        - see: created service
          figure: service
          mark: service
          title: A virtual IP address
          say: >-
            Each Pod has an IP address, but Pods are often replaced. A **Service** gives them one stable address:
            {address}.
          note: No process listens on this address.
        - see: created endpointslice
          mark: endpoints
          title: The endpoints
          say: >-
            A controller lists the Service's ready Pods, {ready_pods}, in an **EndpointSlice**. Their addresses are its
            **endpoints**.
        - see: proxy_rules
          mark: rules
          title: Forwarding rules
          say: On every node, **kube-proxy** watches both objects, and writes forwarding rules into the kernel.
          note: The client runs on {client_node}, so the rules of that node matter here.
    - at: 30s
      packet: {from: client, to: web, answered: 1}
      stops:
        - see: packet
          mark: match
          title: A packet
          say: >-
            Pod {client} sends a packet to the Service's address. It matches a rule on the client's own node, and does
            not pass through kube-proxy.
        - mark: dnat
          title: DNAT
          say: >-
            The rule picks an endpoint at random, and replaces the destination with Pod {target}'s address. This is
            **DNAT**, destination network address translation.
          ask:
            question: Where does the next packet of this connection go?
            choices:
              - text: To a random Pod again
                say: Another Pod would not know the connection.
              - text: To the same Pod
                right: true
                say: The kernel remembers its choice.
    - at: 35s
      packet: {from: client, to: web, times: 10, answered: 10}
      stops:
        - see: packet
          all: true
          within: 2s
          mark: pods
          title: More connections
          say: >-
            The kernel picks only once for each connection. Here, the client opens {sent:#connection}, which
            {sent:?reaches|reach} {reached:#Pod}.
    - at: 45s
      fault:
        partition: [kube-proxy/node-1, apiserver]
      stops:
        - see: fault
          mark: proxy
          title: A disconnect
          say: kube-proxy on {client_node} loses its connection to the API server.
          ask:
            question: Does the next connection reach a Pod?
            choices:
              - text: "Yes"
                right: true
                say: The kernel needs neither kube-proxy nor the API server to forward it.
              - text: "No"
                say: Packets do not pass through kube-proxy.
    - at: 50s
      packet: {from: client, to: web, answered: 1}
      stops:
        - see: packet
          where: {arrived: true}
          mark: rules
          title: The rules remain
          say: The rules stay in the kernel, and the Pods have not changed. The Service still works.
    - at: 55s
      kubectl: delete pods -l app=web --field-selector spec.nodeName=node-3
      stops:
        - see: proxy_stale
          after: 5s
          mark: rules
          title: A stale rule
          say: >-
            Pod {missing_pods} replaces Pod {stale_pods}, with a new address. kube-proxy on {node} receives no watch
            event, so its rules are **stale**.
          ask:
            question: How many connections from {node} fail now?
            choices:
              - text: None
                say: The kernel does not check whether a Pod exists.
              - text: Some
                right: true
                say: Those for which it picks the stale rule.
              - text: All
                say: The other rule is still correct.
    - at: 1m5s
      packet: {from: client, to: web, times: 10}
      stops:
        - see: packet
          where: {arrived: false}
          mark: target
          title: A lost packet
          say: >-
            The stale rule sends this packet to the address of Pod {target}. No Pod has that address any more, so the
            connection times out.
        - after: 0s
          mark: results
          title: Some connections fail
          say: >-
            {failed} of {sent:#connection} from {client_node} {failed:?fails|fail}. Clients on other nodes are not
            affected, because their rules are up to date.
    - at: 1m15s
      fault:
        repair: [kube-proxy/node-1, apiserver]
      stops:
        - see: proxy_current
          mark: rules
          title: Up to date
          say: kube-proxy reconnects to the API server. It receives the changes that it missed, and rewrites the rules.
    - at: 1m30s
      packet: {from: client, to: web, times: 10, answered: 10}
      stops:
        - see: packet
          all: true
          within: 2s
          mark: results
          title: Recovery
          say: >-
            All {sent:#connection} are answered. A Service works on a node as long as that node's rules match the
            EndpointSlice.
  expect:
    - always:
        get: node/node-1
        where:
          status.conditions[Ready].status: "True"
      say: node-1 stays Ready throughout
    - stays:
        get: deployment/web
        where: {status.availableReplicas: 2}
      from: 56s
      by: 1m4s
      say: the API shows two available replicas while connections from node-1 fail
