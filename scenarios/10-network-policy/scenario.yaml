apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: network-policy
spec:
  title: "NetworkPolicy: default deny and allow rules"
  tags: [NetworkPolicy, default deny, ingress, egress, podSelector]
  about: |
    Two client Pods send requests to a Service. A default-deny NetworkPolicy selects all Pods and allows no incoming
    traffic, which blocks both clients. A second policy then allows one of them.
  seed: 1
  cluster:
    nodes: 2
  until: 80s
  traffic:
    - name: friend
      from: pod/friend
      to: http://web/
      at: 10s
      rate: 2
      failed: {min: 30, max: 45}
    - name: stranger
      from: pod/stranger
      to: http://web/
      at: 10s
      rate: 2
      failed: {min: 90}
  steps:
    - at: 0s
      kubectl: apply -f manifests/
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [service/web, pod/friend, pod/stranger]
          mark: pod/web-*
          title: Two web servers
          say: Pods {marked} are web servers. Two other Pods, `friend` and `stranger`, are their clients.
        - see: client_request
          after: 6s
          mark: requests
          title: All traffic is allowed
          say: By default, every Pod can connect to every other Pod. Both clients get responses from the web servers.
    - at: 20s
      kubectl: apply -f policies/deny.yaml
      stops:
        - see: output
          mark: networkpolicy/deny-all
          title: Default deny
          say: >-
            You create a **NetworkPolicy**, a list of allowed connections. This one selects all Pods and allows no
            incoming traffic.
          note: "A selected Pod is **isolated**: it accepts only what a policy allows."
          ask:
            question: No incoming traffic is allowed. What will a client see?
            choices:
              - text: Connection refused
                say: That would require a reply, and none is sent.
              - text: HTTP 403
                say: A NetworkPolicy filters packets by IP address and port. It does not inspect HTTP.
              - text: A timeout
                right: true
                say: Its packets are dropped without a reply.
        - after: 16s
          mark: failure
          title: Requests time out
          say: The network drops the packets without a reply, so both clients wait until their requests time out.
          note: Most network plugins, which enforce the policies, behave this way.
        - mark: pod/web-*
          title: The servers stay ready
          say: Pods {marked} still show as ready, although no client can reach them.
          note: Health checks would keep working too, because a node can always reach its own Pods.
    - at: 40s
      kubectl: apply -f policies/allow.yaml
      stops:
        - see: output
          mark: networkpolicy/allow-friends
          title: An allow rule
          say: >-
            A second policy selects the web servers by their **label**, `app=web`. It allows traffic from Pods with
            `role=friend`.
          note: Only the Pod `friend` has that label.
          ask:
            question: The default-deny policy still exists. Which client can connect?
            choices:
              - text: Only friend
                right: true
                say: Traffic is allowed if at least one policy allows it.
              - text: Both clients
                say: No policy allows the Pod stranger.
              - text: Neither of them
                say: A NetworkPolicy has only allow rules.
        - after: 20s
          mark: requests
          title: One client connects
          say: The Pod `friend` gets responses again. No policy allows `stranger`, so its requests still time out.
        - mark: networkpolicy/*
          title: Policies are additive
          say: >-
            Both policies apply, and a connection needs only one that allows it. So deny everything first, then allow
            what each application needs.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.availableReplicas: 2
      by: 10s
      say: the web servers are ready before the first request
