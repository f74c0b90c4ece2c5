apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: reports}
spec:
  title: How many replicas do you need?
  about: A Job runs a program that kubesim cannot run.
  parameters:
    replicas: {title: Replicas, values: [1, 2], default: 2}
  cluster: {nodes: 1, defaultStorage: false}
  until: 30s
  steps:
    - kubectl:
        - create job report --image=node:22 -- node -e "process.exit(1)"
        - create deployment web --image=nginx:1.27 --replicas=${replicas}
  experiment:
    from: 20s
    measurements:
      - title: Ready Pods
        lowest: {get: pods, selector: app=web, ready: true}
        atLeast: 2
    hint: Change the number of replicas.
    conclusion: Two replicas are enough.
