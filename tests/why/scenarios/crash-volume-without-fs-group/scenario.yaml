apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: crash-volume-without-fs-group
spec:
  title: Why does ZooKeeper crash with Permission denied?
  cluster:
    addons:
    - network-disk
    images:
      quay.io/strimzi/kafka:0.29.0-kafka-3.0.0:
        image:
          base: redhat
          user: '1001'
    nodes: 1
  until: 90s
  steps:
  - at: 0s
    kubectl:
    - apply -f objects.yaml
  expect:
  - eventually:
      get: pods
      namespace: default
      where:
        status.containerStatuses:
          some:
            state.waiting.reason: CrashLoopBackOff
    from: 50s
