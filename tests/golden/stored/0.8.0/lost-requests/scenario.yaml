apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: drain
spec:
  title: Counterexample to "A drain loses no request"
  replayable: false
  replay:
    minNodes: 2
  seed: 7
  cluster:
    nodes: 2
  until: 10.785450185s
  steps:
  - at: 0s
    fault:
      lateEvents: controller-manager
      seconds: 1
      only: pods
  - at: 0s
    kubectl:
    - apply -f manifests/deployment-web.yaml
    - expose deployment web --port=80
    - scale deployment/web --replicas=2
    - rollout status deployment/web
  - at: 2s
    fault:
      lateEvents: controller-manager
      seconds: 0
      only: pods
    meanwhile: true
  - at: 3.484950185s
    fault:
      lateEvents: controller-manager
      seconds: 1
      only: pods
  - at: 8.484950185s
    kubectl: drain node-2
  - at: 10.484950185s
    fault:
      lateEvents: controller-manager
      seconds: 0
      only: pods
  - at: 10.484950185s
    fault:
      lateEvents: controller-manager
      seconds: 1
      only: pods
  counterexample:
    property: A drain loses no request
    message: 'assert users.failed == 0  # 2 == 0'
    state:
      Deployment/web:
        desired: 2
        updated: 2
        pods: 2
        ready: 2
        restarted: 0
        terminating: 0
        podsPerNode:
        - 2
        - 0
      Nodes:
        notReady: 0
        cordoned: 1
      Service/web:
        readyEndpoints: 2
      Traffic/users:
        failed: 2
    test: test_web.py::test_drain
    revision: 337
    readObjects:
    - Deployment default/web
    delays:
    - controller-manager pods
    readsFirst: true
    format: 2
    fingerprint: b586d6d132859a1e
  traffic:
  - name: users
    to: web
    at: 8.485450185s
    rate: 20.0
    until: 10.484950185s
  origin:
    command: pytest
    kubesim: 0.8.0
    kubernetes: v1.37
