apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: stale-proxy
spec:
  title: Stale kube-proxy rules after a network partition
  tags: [kube-proxy, iptables, watch, EndpointSlice, Service, network partition]
  about: |
    Service traffic does not pass through kube-proxy. It watches the API server and installs forwarding rules in the
    kernel of its node. If the watch is interrupted, the rules stay as they are. The problem only shows when Pods are
    replaced.
  seed: 1
  cluster:
    nodes: 3
  until: 5m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: proxy_rules
          all: true
          within: 5s
          figure: service
          mark: rules
          title: Forwarding rules
          say: >-
            A Service has {endpoints:#ready Pod}. On every node, **kube-proxy** watches it and writes one rule for each
            Pod into the kernel.
    - at: 30s
      packet: {from: node-1, to: web, times: 10, answered: 10}
      stops:
        - see: packet
          all: true
          within: 2s
          mark: results
          title: Connections
          say: A client on {node} opens {sent:#connection}. For each one, the rules of that node pick a Pod at random.
    - at: 40s
      fault:
        partition: [kube-proxy/node-1, apiserver]
      stops:
        - see: fault
          mark: proxy
          title: A network partition
          say: >-
            kube-proxy on {client_node} loses its connection to the API server. The kubelet does not, so the node stays
            Ready.
    - at: 50s
      packet: {from: node-1, to: web, times: 10, answered: 10}
      stops:
        - see: packet
          all: true
          within: 2s
          mark: results
          title: The rules remain
          say: The kernel applies the rules without kube-proxy, so all {sent:#connection} are answered.
          ask:
            question: A rollout replaces every Pod. Which connections fail?
            choices:
              - text: Those from all nodes
                say: Each node has separate rules.
              - text: Those from node-1
                right: true
                say: The client's node picks the Pod.
              - text: Those to Pods on node-1
                say: The other nodes have current rules.
    - at: 1m
      kubectl: rollout restart deployment/web
      stops:
        - see: proxy_stale
          after: 20s
          mark: rules
          title: Stale rules
          say: >-
            The new Pods have new addresses, but kube-proxy on {node} receives no watch events. Its rules still lead to
            {stale_pods:#deleted Pod}.
    - at: 2m
      packet: {from: node-2, to: web, times: 10, answered: 10}
      stops:
        - see: packet
          all: true
          mark: rules
          title: Another node
          say: kube-proxy on {node} is connected, so its rules are up to date. Its clients reach the new Pods.
    - after: 0s
      packet: {from: node-1, to: web, times: 10, answered: 0}
      stops:
        - see: packet
          all: true
          within: 2s
          mark: results
          title: Connections time out
          say: On {node}, {failed} of {sent:#connection} go to an address that no Pod has.
          ask:
            question: Where does the API show this problem?
            choices:
              - text: Nowhere
                right: true
                say: kube-proxy does not report the state of its rules.
              - text: In the conditions of node-1
                say: The kubelet reports those, and it is healthy.
    - at: 3m
      fault:
        repair: [kube-proxy/node-1, apiserver]
      stops:
        - see: proxy_current
          mark: rules
          title: Up to date
          say: >-
            The partition ends. On its next retry, kube-proxy lists the EndpointSlices and rewrites the rules.
    - at: 4m
      packet: {from: node-1, to: web, times: 10, answered: 10}
      stops:
        - see: packet
          all: true
          within: 2s
          mark: results
          title: Recovery
          say: >-
            Connections from {node} are answered again. They failed only because of its stale rules, while the API
            showed a successful rollout.
  expect:
    - always:
        get: node/node-1
        where:
          status.conditions[Ready].status: "True"
      say: node-1 stays Ready throughout
    - stays:
        get: deployment/web
        where:
          status.availableReplicas: 4
      from: 1m1s
      by: 2m
      say: the Deployment reports a successful rollout
