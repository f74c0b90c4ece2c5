apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: prefers-ssd}
spec:
  title: Preferred node affinity outweighs the default spreading
  replayable: true
  replay: {minNodes: 3}
  until: 15s
  steps:
    - kubectl: label node node-2 disk=ssd
    - {at: 3s, kubectl: apply -f web.yaml}
  expect:
    - {say: three Pods are ready, eventually: {get: deployment/web, where: {status.readyReplicas: 3}}}
