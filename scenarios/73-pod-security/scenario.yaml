apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: pod-security
spec:
  title: Pod Security Admission only rejects new Pods
  tags: [Pod Security Admission, Pod Security Standards, securityContext, runAsNonRoot, FailedCreate]
  about: |
    A shop runs as root. Its namespace is then labeled to enforce the `restricted` Pod Security Standard, which forbids
    that. Nothing fails until the Pod has to be replaced.
  replayable: true
  replay:
    standIns:
      "example.com/shop:1": {image: "busybox:1.36", command: [sh, -c, 'trap "exit 0" TERM; sleep 3600 & wait']}
  cluster:
    nodes: 1
  until: 2m
  steps:
    - at: 0s
      open: apiserver
      kubectl: apply -f manifests/shop.yaml
    - at: 20s
      say: You enforce the restricted level in the namespace.
      ask:
        question: What happens to the existing Pod that runs as root?
        choices:
          - text: It is evicted
            say: Admission control checks API requests, not running Pods.
          - text: It keeps running
            right: true
            say: The user who sets the label only gets a warning.
      kubectl: label namespace default pod-security.kubernetes.io/enforce=restricted
    - at: 1m
      say: Later, the Pod is deleted.
      ask:
        question: No replacement appears. Where do you find the reason?
        choices:
          - text: In the events of the replacement Pod
            say: The Pod is rejected, so it never exists.
          - text: In the events of the ReplicaSet
            right: true
            say: The ReplicaSet controller sends the create request and records the error.
      kubectl: delete pods -l app=shop
    - at: 1m20s
      say: You update the Pod template to meet the restricted level.
      kubectl: apply -f manifests/hardened.yaml
  expect:
    - always:
        get: deployment/shop
        where:
          status.availableReplicas: 1
      from: 19s
      by: 59s
      say: the label does not affect the running Pod
    - eventually:
        get: events
        where:
          reason: FailedCreate
          message: {contains: violates PodSecurity}
      say: its replacement is rejected
    - inTheEnd:
        get: deployment/shop
        where:
          status.availableReplicas: 1
      say: the hardened shop runs
