apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: deletion-cost
spec:
  title: Counterexample to "The Pod with the lowest deletion cost is deleted"
  replayable: false
  replay:
    minNodes: 3
    hostPathStorage: true
  seed: 7
  cluster:
    nodes: 3
  until: 40s
  steps:
  - at: 0s
    fault:
      lateEvents: controller-manager
      seconds: 0.01
      only: pods
  - at: 0s
    kubectl:
    - apply -f manifests/persistentvolumeclaim-data.yaml
    - create deployment old --image=nginx:1.161
    - create deployment web --image=nginx:1.27 --replicas=2
  - at: 20s
    kubectl:
    - annotate pod web-7d876db474-ncx6p controller.kubernetes.io/pod-deletion-cost=-100
    - scale deployment/web --replicas=1
  counterexample:
    property: The Pod with the lowest deletion cost is deleted
    message: the other Pod was deleted
    state:
      Deployment/old:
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
      Deployment/web:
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
      Nodes:
        notReady: 0
        cordoned: 0
      PersistentVolumeClaim/data:
        phase: Bound
    test: test_web.py::test_deletion_cost
    revision: 407
    readObjects:
    - Pod
    readFields:
    - deletionTimestamp
    delays:
    - controller-manager pods
    format: 2
    fingerprint: 883e446422aec72c
