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
  until: 15s
  steps:
  - at: 0s
    kubectl:
    - apply -f manifests/configmap-web.yaml
    - create deployment web --image=nginx --replicas=2
  - at: 10s
    fault:
      stop: scheduler
  - at: 10s
    kubectl: set env deployment/web VERSION=2
  counterexample:
    property: Every pod has a node
    message: a Pod has no node
    state:
      ConfigMap/web:
        data: 0
      Deployment/web:
        desired: 2
        updated: 1
        pods: 3
        ready: 2
        restarted: 0
        terminating: 0
        podsPerNode:
        - 1
        - 1
        - 0
      Nodes:
        notReady: 0
        cordoned: 0
    test: test_web.py::test_every_pod_has_a_node
    readObjects:
    - Pod
    readFields:
    - nodeName
    fingerprint: 0afd09d815b4c889
