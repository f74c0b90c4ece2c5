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
  cluster:
    nodes: 1
  until: 2m
  steps:
    - at: 0s
      open: apiserver
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: request pod
          where: {verb: create}
          figure: request
          show: [namespace/default]
          mark: validating
          title: Admission
          say: >-
            A controller creates a Pod for a shop that runs as root. In the API server's last check, **validating
            admission**, the plugin PodSecurity allows that.
          note: By default, **Pod Security Admission** restricts nothing.
    - at: 20s
      kubectl: label namespace default pod-security.kubernetes.io/enforce=restricted
      stops:
        - see: request namespace
          where: {verb: patch}
          mark: check
          title: A stricter level
          say: >-
            You label the shop's **namespace**, a group of objects, to enforce the level **restricted**. That level
            forbids running as root.
          ask:
            question: What happens to the existing Pod that runs as root?
            choices:
              - text: It is stopped
                say: Admission checks requests, not running Pods.
              - text: It keeps running
                right: true
                say: The user who sets the label only gets a warning.
        - after: 30s
          mark: check
          title: The Pod keeps running
          say: Pod {stored_pods} still runs as root. Admission checks only requests, and this Pod is already stored.
    - at: 1m
      kubectl: delete pods -l app=shop
      stops:
        - see: replicaset.scale-up
          figure: control-loop
          mark: compare
          title: The Pod is deleted
          say: >-
            Later, the Pod is deleted. Its **ReplicaSet** still asks for {desired:#Pod}, so the controller tries to
            create a replacement.
          ask:
            question: No replacement appears. Which object's events (recorded messages) give the reason?
            choices:
              - text: The replacement Pod's
                say: The Pod is rejected, so it never exists.
              - text: The ReplicaSet's
                right: true
                say: Its controller sends the request, and records the error as the event FailedCreate.
        - see: request pod
          where: {verb: create}
          figure: request
          mark: validating
          title: The replacement is refused
          say: >-
            This is a new request, so PodSecurity checks it and refuses the Pod. The message names the missing setting.
        - after: 15s
          figure: control-loop
          mark: pods
          title: An outage
          say: >-
            The controller keeps retrying, but the shop has no Pod. The outage began long after the change that caused
            it.
    - at: 1m20s
      kubectl: apply -f manifests/hardened.yaml
      stops:
        - see: request pod
          where: {verb: create, code: 201}
          figure: request
          mark: validating
          title: The fix
          say: >-
            You set `runAsNonRoot: true` and a user other than root in the Deployment. PodSecurity admits the next Pod.
        - see: deployment.complete
          figure: control-loop
          mark: pods
          title: Recovery
          say: >-
            Pod {newest_pod} runs. Fix your Pods before you enforce a level: a running Pod does not prove that its
            replacement will be admitted.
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
