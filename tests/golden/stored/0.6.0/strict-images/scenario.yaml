apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: strict-images}
spec:
  title: A tag that does not exist
  cluster: {nodes: 1, strictImages: true}
  until: 20s
  steps:
    - kubectl: run web --image=nginx:1.161
  expect:
    - say: The image cannot be pulled
      eventually: {get: pod/web, where: {"status.containerStatuses[0].state.waiting.reason": ImagePullBackOff}}
