apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: every-pod-has-a-node
spec:
  title: Counterexample to "Every pod has a node"
  replayable: true
  replay:
    minNodes: 3
  seed: 7
  cluster:
    nodes: 3
  until: 11s
  steps:
  - at: 0s
    kubectl:
    - apply -f manifests/persistentvolumeclaim-data.yaml
    - apply -f manifests/pod-db.yaml
    - create deployment old --image=nginx:1.161
  - at: 10s
    kubectl: create deployment web --image=nginx --replicas=100
  counterexample:
    property: Every pod has a node
    message: a Pod has no node
    state:
      Deployment/old:
        desired: 1
        updated: 1
        pods: 1
        ready: 1
        restarted: 0
        terminating: 0
        podsPerNode:
        - 1
        - 0
        - 0
      Deployment/web:
        desired: 100
        updated: 100
        pods: 100
        ready: 0
        restarted: 0
        terminating: 0
        podsPerNode:
        - 34
        - 33
        - 33
      Nodes:
        notReady: 0
        cordoned: 0
      PersistentVolumeClaim/data:
        phase: Pending
      Pod/db:
        pods: 1
        ready: 0
        restarted: 0
        terminating: 0
        podsPerNode:
        - 0
        - 0
        - 0
    test: test_web.py::test_every_pod_has_a_node
    readObjects:
    - Pod
    readFields:
    - deletionTimestamp
    - nodeName
    fingerprint: 9fe2413d7d3fe96b
