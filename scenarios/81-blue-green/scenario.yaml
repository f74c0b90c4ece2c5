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
    - at: 25s
      say: You deploy green next to blue.
      ask:
        question: The green Pods have the label app=shop, which is in the Service's selector. Do they receive requests?
        choices:
          - text: Yes, half of them
            say: The selector also requires colour=blue.
          - text: No, none of them
            right: true
            say: A Pod must match all labels in a selector.
      kubectl: apply -f manifests/green.yaml
    - at: 50s
      say: You switch the Service's selector to green.
      kubectl: patch service shop -p '{"spec":{"selector":{"colour":"green"}}}'
    - at: 1m20s
      say: A customer reports a problem, so you switch back to blue.
      ask:
        question: How many Pods have to start for this rollback?
        choices:
          - text: None
            right: true
            say: The blue Pods are still running.
          - text: Two
            say: That would be the case after a rolling update.
      kubectl: patch service shop -p '{"spec":{"selector":{"colour":"blue"}}}'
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
