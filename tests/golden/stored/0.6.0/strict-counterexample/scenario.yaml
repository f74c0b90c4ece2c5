apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: every-pod-is-running
spec:
  title: Counterexample to "Every pod is running"
  replayable: true
  replay:
    minNodes: 3
  seed: 7
  cluster:
    nodes: 3
    strictImages: true
  until: 10s
  steps:
  - at: 0s
    kubectl: create deployment web --image=nginx:1.161
  counterexample:
    property: Every pod is running
    message: a Pod is not running
    state:
      Deployment/web:
        desired: 1
        updated: 1
        pods: 1
        ready: 0
        restarted: 0
        terminating: 0
        podsPerNode:
        - 1
        - 0
        - 0
      Nodes:
        notReady: 0
        cordoned: 0
    test: test_web.py::test_every_pod_is_running
    readObjects:
    - Pod
    readFields:
    - deletionTimestamp
    - phase
    fingerprint: ac7d9604b1c43b1d
