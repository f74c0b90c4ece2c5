apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: shop
spec:
  title: Counterexample to "The shop survives a drain"
  replayable: true
  replay:
    minNodes: 2
  seed: 7
  cluster:
    nodes: 2
    behavior: healthy
    defaultStorage: false
  until: 77.25s
  steps:
  - at: 0s
    kubectl: apply -f manifests/application.yaml
  - at: 39.25s
    kubectl: drain node-2 --ignore-daemonsets --delete-emptydir-data --force --timeout=640s
  - at: 50.25s
    kubectl: uncordon node-2
  counterexample:
    property: The shop survives a drain
    message: "Service default/shop has no endpoint that answers for 11 s\n  after: drain of node-2\n  cause: Deployment default/shop\
      \ has only one replica.\n  assumed: A container listens 5 s after it starts. To state your program's start time, add\
      \ the Pod annotation kubesim.dev/behavior: '{\"readyAfter\": \"1s\"}'.\n  change: spec.replicas of Deployment default/shop.\
      \ Run at least 2 replicas."
    cause: Deployment default/shop has only one replica.
    fix: Change spec.replicas of Deployment default/shop. Run at least 2 replicas.
    state:
      Deployment/shop:
        desired: 1
        updated: 1
        pods: 1
        ready: 1
        restarted: 0
        terminating: 0
        podsPerNode:
        - 1
        - 0
      Nodes:
        notReady: 0
        cordoned: 0
      Service/shop:
        readyEndpoints: 1
    test: test_web.py::test_shop
    revision: 413
    readObjects:
    - Pod
    readFields:
    - deletionTimestamp
    - nodeName
    format: 2
    fingerprint: 58f8d7aecbc9fd70
  origin:
    command: pytest
    kubesim: 0.8.0
    kubernetes: v1.37
