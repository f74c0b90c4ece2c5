apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: pod-counts}
spec:
  title: How many replicas do you need?
  about: Two Deployments run side by side.
  parameters:
    replicas: {title: Replicas of web, values: [1, 2, 3, 4, 5], default: 1}
    workers: {title: Replicas of worker, values: [1, 2], default: 2, hidden: true}
  cluster: {nodes: 1}
  until: 20s
  steps:
    - kubectl:
        - create deployment web --image=nginx --replicas=${replicas}
        - create deployment worker --image=nginx --replicas=${workers}
  experiment:
    from: 10s
    measurements:
      - title: Ready replicas
        lowest: {get: deployments, sum: status.readyReplicas}
        atLeast: 7
        hint: Both Deployments count.
    charts:
      - title: Replicas
        series:
          - {label: ready, count: {get: pods, ready: true}}
          - {label: desired, count: {get: deployments, sum: spec.replicas}, line: true}
    hint: Change the number of replicas.
    conclusion: Five replicas of web and two of worker are enough.
