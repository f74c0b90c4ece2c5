apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: webhook-down
spec:
  title: Admission webhook deadlock
  tags: [admission webhook, ValidatingWebhookConfiguration, failurePolicy, namespaceSelector, FailedCreate]
  about: |
    A validating admission webhook checks every new Pod in the cluster. With `failurePolicy: Fail`, Pods are rejected
    whenever the webhook is unreachable. The webhook itself runs in a Pod, and that Pod is deleted.
  cluster:
    nodes: 1
  until: 2m30s
  steps:
    - at: 0s
      open: apiserver
      kubectl: apply -f manifests/guard.yaml
      stops:
        - see: pod_ready pod
          figure: cluster
          after: 5s
          show: [deployment/webhook]
          mark: deployment/webhook
          title: A webhook
          say: >-
            Pod {pod} runs an **admission webhook**: a server that the API server can ask whether to accept an object.
    - at: 20s
      kubectl: apply -f manifests/configuration.yaml
      stops:
        - see: request validatingwebhookconfiguration
          where: {verb: create}
          show: [deployment/webhook, validatingwebhookconfiguration/guard]
          mark: validatingwebhookconfiguration/guard
          title: Registration
          say: >-
            You register the webhook for every new Pod. With `failurePolicy: Fail`, a Pod is refused if the webhook does
            not answer.
    - at: 25s
      kubectl: run before --image=nginx:1.27
      stops:
        - see: request pod
          where: {verb: create}
          figure: request
          show: [validatingwebhookconfiguration/guard, namespace/guard]
          mark: validating
          title: The webhook answers
          say: >-
            You create a Pod. In its last check, **validating admission**, the API server calls the webhook, which
            allows the Pod.
    - at: 40s
      kubectl: scale deployment/webhook -n guard --replicas=0
      stops:
        - see: gone pod
          after: 1s
          figure: control-loop
          mark: pods
          title: The webhook stops
          say: You scale the webhook to {desired:#replica}, so its only Pod is deleted.
    - at: 50s
      kubectl: scale deployment/webhook -n guard --replicas=1
      stops:
        - see: scaled replicaset
          mark: deployment/webhook
          title: Scale up
          say: You scale it back to {desired:#replica}.
          ask:
            question: Does the webhook start again?
            choices:
              - text: Yes, its controller creates a Pod
                say: The controller tries, but the webhook would have to admit that Pod.
              - text: No, its new Pod is refused
                right: true
                say: The API server must call the webhook to admit the webhook's own Pod.
        - see: request pod
          where: {verb: create}
          figure: request
          mark: validating
          title: A deadlock
          say: >-
            To admit the webhook's Pod, the API server calls the webhook, which is not running. Each needs the other
            first: a **deadlock**.
    - at: 1m
      kubectl: run meanwhile --image=nginx:1.27
      refused: failed calling webhook
      stops:
        - see: request pod/meanwhile
          mark: validating
          title: Every Pod is refused
          say: Your own Pod is refused for the same reason. No new Pod can be created in the whole cluster.
    - at: 1m5s
      kubectl: >-
        patch validatingwebhookconfiguration guard -p '{"webhooks": [{"name": "guard.example.com", "namespaceSelector":
        {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["guard"]}]}}]}'
      stops:
        - see: request validatingwebhookconfiguration
          mark: client
          title: The fix
          say: >-
            The webhook checks even the **namespace** (the group of objects) in which it runs. You send a change to its
            registration that excludes this namespace.
        - mark: client
          title: The fix needs admission
          say: This change is a request, too. It must pass the same stages.
          ask:
            question: Could a webhook that matches all resources also block this fix?
            choices:
              - text: "Yes"
                say: Webhook configurations are exempt. Otherwise, the only fix would be to edit etcd directly.
              - text: "No"
                right: true
                say: The API server never calls webhooks for changes to webhook configurations.
        - see: request pod
          where: {verb: create, code: 201}
          mark: etcd
          title: The webhook's Pod is stored
          say: The controller keeps retrying. This time, the API server does not call the webhook, and stores Pod {pod}.
    - at: 2m
      kubectl: run afterwards --image=nginx:1.27
      stops:
        - see: request pod
          where: {verb: create}
          mark: validating
          title: Recovery
          say: >-
            The webhook runs again, and admits other Pods. Always exclude a webhook's own namespace, so that it can
            restart.
  expect:
    - never:
        get: pods
        namespace: guard
      from: 50s
      by: 1m4s
      say: the webhook's own Pod cannot be created
    - always:
        get: pod/before
        where:
          status.phase: Running
      from: 40s
      say: running Pods are not affected
    - inTheEnd:
        get: pod/afterwards
        where:
          status.phase: Running
      say: with the namespace excluded, Pods can be created again
