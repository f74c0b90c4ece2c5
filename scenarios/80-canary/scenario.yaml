apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: canary
spec:
  title: Canary deployment
  tags: [canary, Deployment, Service, selector, rollout]
  about: |
    Version 2 of a shop becomes ready but returns an error for every request. You test it as a canary: one new Pod next
    to four Pods of version 1, behind the same Service, so that only a small share of the traffic is affected.
  replayable: true
  replay:
    standIns:
      "example.com/shop:1": {image: "nginx:1.27"}
      "example.com/shop:2": {image: "nginx:1.28"}
  cluster:
    nodes: 2
    images:
      example.com/shop:1:
        http:
          - body: version 1
      example.com/shop:2:
        http:
          - code: 500
            body: version 2
  until: 2m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/shop.yaml
    - at: 20s
      say: You create a second Deployment whose Pod also has the label app=shop.
      ask:
        question: What share of the requests does it receive?
        choices:
          - text: One half
            say: A Service balances across Pods, not across Deployments.
          - text: One fifth
            right: true
            say: It is one of five ready endpoints.
      kubectl: apply -f manifests/canary.yaml
    - at: 1m30s
      say: You notice the errors and delete the canary.
      ask:
        question: Would a rolling update to version 2 have stopped automatically?
        choices:
          - text: Yes, at the first HTTP errors
            say: The Deployment controller does not monitor requests.
          - text: No, it would have completed
            right: true
            say: A rollout only checks readiness, and these Pods are ready.
      kubectl: delete deployment shop-canary
  traffic:
    - name: during
      from: node-1
      to: shop
      at: 40s
      until: 1m20s
      rate: 5
      answers:
        - selector: track=canary
          atLeast: 10%
          atMost: 30%
    - name: afterwards
      from: node-1
      to: shop
      at: 1m40s
      rate: 2
      failed: {max: 0}
  expect:
    - always:
        get: deployment/shop
        where:
          status.availableReplicas: 4
      from: 19s
      say: all four replicas of version 1 stay available
