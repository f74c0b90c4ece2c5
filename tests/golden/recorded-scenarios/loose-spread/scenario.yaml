apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: loose-spread}
spec:
  title: A spread constraint that allows any placement of three Pods
  replayable: true
  replay: {minNodes: 3}
  until: 15s
  steps:
    - kubectl: apply -f web.yaml
  expect:
    - {say: three Pods are ready, eventually: {get: deployment/web, where: {status.readyReplicas: 3}}}
