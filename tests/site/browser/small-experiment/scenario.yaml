apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: small-experiment
spec:
  title: How many replicas?
  parameters:
    replicas: {title: Replicas, values: [-1, 1, 2], default: 1}
  cluster: {nodes: 1}
  until: 12s
  steps:
    - {at: 0s, kubectl: apply -f web.yaml}
    - {at: 5s, say: The Pods run., figure: control-loop}
    - {at: 7s, say: The users leave.}
    - {at: 8s, case: down, kubectl: scale deployment/web --replicas=0}
  experiment:
    from: 5s
    cases: {calm: No change, down: Scaling down}
    measurements:
      - {title: Fewest Pods, case: calm, lowest: {get: pods}, atLeast: 1}
      - {title: Most Pods, case: down, peak: {get: pods}, atLeast: 2}
    marks:
      - {label: closing time, at: 7s}
      - {label: scaled, first: deployment.scale}
    conclusion: Two are enough.
