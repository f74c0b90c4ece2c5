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
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [deployment/shop, service/shop, node/node-1]
          mark: deployment/shop
          title: Version 1
          say: A **Deployment** keeps {replicas:#Pod} of a shop running. They use version 1 of its image.
        - mark: selector
          title: One Service
          say: >-
            A **Service** sends requests to its **endpoints**: the ready Pods whose labels match its **selector**,
            `app=shop`.
    - at: 20s
      kubectl: apply -f manifests/canary.yaml
      stops:
        - see: created deployment
          after: 0s
          show: [deployment/shop, service/shop, deployment/shop-canary, node/node-1]
          mark: deployment/shop-canary
          title: A canary
          say: >-
            A **canary** tests a new version on part of the real traffic. You create a second Deployment, with one Pod
            of version 2.
          ask:
            question: The new Pod also has the label app=shop. What share of the requests does it receive?
            choices:
              - text: One half
                say: A Service balances across Pods, not across Deployments.
              - text: One fifth
                right: true
                say: It is one of five ready endpoints.
        - see: endpoints.all-ready
          after: 3s
          mark: endpoints
          title: One more endpoint
          say: >-
            The selector ignores the label `track`, so the canary becomes one of {ready} endpoints. Each is equally
            likely to get a connection.
        - see: client_request
          where: {failure: HTTP 500}
          all: true
          mark: failure
          title: Version 2 has a bug
          say: >-
            The canary, Pod {pod}, responds with an error, {failure}. The other requests get normal responses from
            version 1.
        - mark: pod/shop-canary-*
          title: Still ready
          say: The canary's Pod still shows as ready. Only the responses to real requests reveal the bug.
    - at: 1m30s
      kubectl: delete deployment shop-canary
      stops:
        - see: gone pod
          after: 3s
          mark: endpoints
          title: The canary is deleted
          say: You notice the errors and delete the canary. Only the Pods of version 1 remain as endpoints.
          ask:
            question: Would a rolling update, which replaces the Pods gradually, have stopped automatically?
            choices:
              - text: Yes, at the first HTTP errors
                say: The Deployment controller does not monitor requests.
              - text: No, it would have completed
                right: true
                say: A rollout only checks readiness, and these Pods are ready.
        - after: 18s
          mark: requests
          title: Recovery
          say: >-
            Every request succeeds again. The bug affected only the requests that reached the canary, and version 1
            never stopped running.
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
    - eventually:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints[4].conditions.ready: true
      from: 20s
      by: 40s
      say: the canary becomes the Service's fifth endpoint
