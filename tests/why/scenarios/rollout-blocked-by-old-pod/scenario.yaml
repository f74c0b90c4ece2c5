apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: rollout-blocked-by-old-pod
spec:
  title: Why does my StatefulSet still show ImagePullBackOff after I set a valid image?
  cluster:
    nodes: 1
    registries:
    - delete: nginx:1.26-a
  until: 200s
  steps:
  - at: 0s
    kubectl: apply -f objects.yaml
  - at: 50s
    kubectl: set image sts/nginx-sts nginx=nginx:1.26-a
  - at: 100s
    kubectl: set image sts/nginx-sts nginx=nginx:1.27
  expect:
  - inTheEnd:
      get: pod/nginx-sts-2
      where:
        status.phase: Pending
        spec.containers[nginx].image: nginx:1.26-a
