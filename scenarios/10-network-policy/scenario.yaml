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
      say: >-
        You create a web server and two clients, friend and stranger. A Pod accepts all traffic until a policy selects
        it.
      kubectl: apply -f manifests/
      ask:
        - question: The next policy selects all Pods and allows no incoming traffic. What will a client see?
          after: 18s
          choices:
            - text: Connection refused
              say: That would require a reply, and none is sent.
            - text: HTTP 403
              say: A NetworkPolicy filters packets by IP address and port. It does not inspect HTTP.
            - text: A timeout
              right: true
              say: Its packets are dropped without a reply.
    - at: 20s
      say: You apply a default-deny policy. It has no allow rules, so all incoming traffic is dropped.
      kubectl: apply -f policies/deny.yaml
      ask:
        - question: A second policy will allow the Pod friend, and the first policy stays. Which client can connect?
          after: 18s
          choices:
            - text: Only friend
              right: true
              say: Traffic is allowed if at least one policy allows it.
            - text: Both clients
              say: No policy allows the Pod stranger.
            - text: Neither of them
              say: A NetworkPolicy has only allow rules.
    - at: 40s
      say: Policies are additive. One policy cannot deny what another allows.
      kubectl: apply -f policies/allow.yaml
  expect:
    - eventually:
        get: deployment/web
        where:
          status.availableReplicas: 2
      by: 10s
      say: the web servers are ready before the first request
