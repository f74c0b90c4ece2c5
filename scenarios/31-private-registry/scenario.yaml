apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: private-registry
spec:
  title: Private registries and imagePullSecrets
  tags: [imagePullSecrets, Secret, registry, ImagePullBackOff, ServiceAccount]
  about: |
    A private registry requires credentials. A Pod supplies them by referencing a Secret in imagePullSecrets. If the
    Secret does not exist, the kubelet reports a warning and tries an anonymous pull, which the registry denies.
  seed: 1
  parameters:
    runtime: {title: The container runtime, default: containerd, values: [containerd, docker, cri-o]}
    password: {title: The password in the Secret, default: right, values: {right: wombat, wrong: other}}
  cluster:
    runtime: ${runtime}
    nodes: 1
    registries:
      - private: registry.example.com
        username: team
        password: ${password}
  until: 3m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/app.yaml
      stops:
        - see: kubelet.container.pulling
          figure: dependencies
          show: [images]
          mark: registry
          title: A private image
          say: >-
            The **kubelet**, the agent on {node}, must **pull** (download) the image of Pod {pod}. Its **registry**, the
            server that stores the image, requires a password.
        - mark: secret/regcred
          title: A missing Secret
          say: >-
            The Pod's `imagePullSecrets` names `regcred`, a **Secret**: an object that stores credentials. This Secret
            does not exist.
          note: >-
            The kubelet tries without a password, because the image might be public. If that fails, it reports a
            warning, FailedToRetrieveImagePullSecret.
        - see: pod_waits pod
          where: {reason: ImagePullBackOff}
          all: true
          mark: attempts
          title: Access denied
          say: >-
            The registry denies the pull. The kubelet waits before each retry, and the status meanwhile is
            **ImagePullBackOff**.
          ask:
            question: You are about to create the Secret. Must you also recreate the Pod?
            choices:
              - text: "Yes"
                say: The Pod already references the Secret. You would only need a new Pod to change that reference.
              - text: "No"
                right: true
                say: The kubelet looks up the Secret on every retry.
    - at: 30s
      kubectl: apply -f manifests/secret.yaml
      stops:
        - see: created secret
          title: You create the Secret
          say: >-
            The Secret holds a user name and a password for this registry. Creating it does not trigger a pull: the Pod
            still waits for its timer.
          note: >-
            The type `dockerconfigjson` means that it contains a Docker config file. The credentials apply only to the
            registries in that file.
        - see: pod_ready pod
          after: 3s
          title: The pull succeeds
          say: >-
            At its next retry, the kubelet finds the Secret and sends the credentials. Pod {pod} starts, and its image
            is now stored on {node}.
          ask:
            question: A second Pod on this node will use the same image, without the Secret. Does it start?
            choices:
              - text: "Yes"
                say: Only older versions of Kubernetes allowed that.
              - text: "No"
                right: true
                say: The kubelet recorded that the image required credentials, so it checks with the registry again.
    - at: 90s
      kubectl: apply -f manifests/stranger.yaml
      stops:
        - see: pod_bound pod
          after: 0s
          title: A Pod without the Secret
          say: Pod {pod} uses the same image on the same node, but it names no pull Secret.
        - see: pod_waits pod
          where: {reason: ImagePullBackOff}
          title: Denied again
          say: >-
            The kubelet has recorded that this image required credentials, so it asks the registry again, which denies
            access. Each Pod needs its own reference to the Secret.
          note: Before Kubernetes v1.35, this Pod could have used the image on the node.
  expect:
    - eventually:
        get: events
        where:
          reason: FailedToRetrieveImagePullSecret
      by: 10s
      say: the kubelet reports that the Secret is missing
    - eventually:
        get: pods
        selector: app=app
        where:
          status.containerStatuses[app].state.waiting.reason: ImagePullBackOff
      by: 30s
      say: the registry denies the anonymous pull
    - stays:
        get: pods
        selector: app=app
        where:
          status.phase: Running
      from: 30s
      by: 80s
      say: the Pod runs once the Secret exists
    - never:
        get: pods
        selector: app=stranger
        where:
          status.phase: Running
      say: a Pod without credentials cannot use the cached private image
