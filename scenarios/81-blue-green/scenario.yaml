apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: blue-green
spec:
  title: Blue-green deployment
  tags: [blue-green, Deployment, Service, selector, rollback]
  about: |
    The old version (blue) and the new version (green) both run at full size. One label in the Service's selector
    decides which of them receives the traffic.
  replayable: true
  cluster:
    nodes: 2
  until: 1m40s
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/blue.yaml
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [deployment/blue, service/shop, node/node-1]
          mark: deployment/blue
          title: Blue is the old version
          say: >-
            The **Deployment** `blue` keeps {replicas:#Pod} of a shop running. They have two **labels**: `app=shop` and
            `colour=blue`.
        - mark: selector
          title: The Service selects blue
          say: "A **Service** sends requests to its **endpoints**: the ready Pods whose labels match its **selector**."
    - at: 25s
      kubectl: apply -f manifests/green.yaml
      stops:
        - see: created deployment
          after: 0s
          show: [deployment/blue, service/shop, deployment/green, node/node-1]
          mark: deployment/green
          title: Green is the new version
          say: You deploy the new version, `green`, next to the old one and at the same size.
          ask:
            question: The green Pods also have the label app=shop. Will they receive requests?
            choices:
              - text: Yes, half of them
                say: The selector also requires colour=blue.
              - text: No, none of them
                right: true
                say: A Pod must match all labels in a selector.
        - see: deployment.complete
          after: 10s
          mark: deployment/green
          title: Green gets no requests
          say: >-
            Green is ready, but does not match `colour=blue`. Only the blue Pods respond, so you
            can test green safely.
    - at: 50s
      kubectl: patch service shop -p '{"spec":{"selector":{"colour":"green"}}}'
      stops:
        - see: endpoints.all-ready
          after: 0s
          mark: endpoints
          title: The switch
          say: >-
            You change the selector to `colour=green`. The green Pods replace the blue ones as the endpoints, in one
            update.
        - after: 3s
          mark: requests
          title: No request fails
          say: >-
            The newest responses come from the green Pods. No request has failed, because both versions
            were ready during the switch.
    - at: 1m20s
      kubectl: patch service shop -p '{"spec":{"selector":{"colour":"blue"}}}'
      stops:
        - see: command
          mark: deployment/green
          title: A problem with green
          say: >-
            All requests now go to green, and a customer reports wrong prices. You decide on a **rollback**: the
            Service must select blue again.
          ask:
            question: How many Pods have to start for this rollback?
            choices:
              - text: None
                right: true
                say: The blue Pods are still running.
              - text: Two
                say: That would be the case after a rolling update.
        - see: endpoints.all-ready
          after: 3s
          mark: requests
          title: An immediate rollback
          say: The blue Pods respond again at once, because they never stopped running.
        - mark: deployment/*
          title: The cost
          say: >-
            A **blue-green deployment** switches all traffic with one change to a selector. It needs twice as many Pods
            while both versions run.
  traffic:
    - name: before
      from: node-1
      to: shop
      at: 20s
      until: 49s
      rate: 2
      answers:
        - selector: colour=blue
          atLeast: 100%
    - name: across
      from: node-1
      to: shop
      at: 49s
      rate: 2
      failed: {max: 0}
      answers:
        - selector: colour=green
          atLeast: 50%
          atMost: 70%
  expect:
    - never:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints[2]: {exists: true}
      say: the Service never has endpoints from both versions
    - eventually:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints[1]: {exists: true}
          endpoints: {every: {targetRef.name: {matches: ^green-}}}
      from: 50s
      by: 52s
      say: the new selector replaces all endpoints with the green Pods
    - eventually:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints[1]: {exists: true}
          endpoints: {every: {targetRef.name: {matches: ^blue-}}}
      from: 1m20s
      by: 1m22s
      say: the rollback is just as quick
