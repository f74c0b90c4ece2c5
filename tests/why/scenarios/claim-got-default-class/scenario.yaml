apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: claim-got-default-class
spec:
  title: Why does my PVC not bind to the PersistentVolume that its selector matches?
  cluster:
    nodes: 1
    addons:
    - default-storageclass
    - storage-provisioner
  until: 90s
  steps:
  - at: 0s
    kubectl: apply -f objects.yaml
  expect:
  - inTheEnd:
      get: pvc/workspace
      where:
        status.phase: Pending
