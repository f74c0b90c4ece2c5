apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: image-pull-failure
spec:
  title: "ImagePullBackOff: a missing image tag"
  tags: [ImagePullBackOff, ErrImagePull, imagePullPolicy, registry, rollout]
  about: |
    A Deployment is updated to an image tag that was never pushed. The old Pods keep serving while the kubelet retries
    the pull with increasing delays. Once the tag is pushed, the rollout completes automatically.
  seed: 1
  parameters:
    runtime: {title: The container runtime, default: containerd, values: [containerd, docker, cri-o]}
    imagePullPolicy: {title: The pull policy, default: IfNotPresent, values: [IfNotPresent, Always, Never]}
  cluster:
    runtime: ${runtime}
    nodes: 2
    registries:
      - publish: example.com/shop:1
      - delete: example.com/shop:2
  until: 5m
  steps:
    - at: 0s
      open: node/node-2
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          after: 3s
          figure: dependencies
          show: [images, deployment/shop]
          title: Version 1 runs
          say: >-
            A **Deployment** keeps {replicas:#Pod} of a shop running. Their **image**, the packaged application, is
            `shop:1`, where 1 is the **tag** that names a version.
    - at: 20s
      kubectl: set image deployment/shop shop=example.com/shop:2
      stops:
        - see: kubelet.container.pulling
          title: A new tag
          say: >-
            You change the tag to 2, which creates Pod {pod}. The **kubelet**, the agent on {node}, must **pull**
            (download) the image from a server called a **registry**.
        - see: pod_waits pod
          where: {reason: ErrImagePull}
          title: ErrImagePull
          say: >-
            This tag was never **pushed** (uploaded), so the registry cannot find it. The status **ErrImagePull** means
            that a pull has just failed.
          ask:
            question: Which kubectl command shows the registry's full error message?
            accept: [describe, events, event, ev]
            answer: >-
              kubectl describe pod shows it under Events. There are no logs, because the container has not started.
        - see: pod_waits pod
          where: {reason: ImagePullBackOff}
          mark: attempts
          title: ImagePullBackOff
          say: >-
            The kubelet waits {timer:duration} before it tries again. This delay is a **back-off**, and the status
            during it is **ImagePullBackOff**.
        - see: pod_waits pod
          all: true
          mark: attempts
          title: The delay doubles
          say: Each failed pull doubles the delay. It is now {timer:duration}, and can grow to five minutes.
        - after: 10s
          mark: deployment/shop
          title: No outage
          say: >-
            The Deployment still has {ready:#ready Pod}. It deletes an old Pod only when a new one is ready, so the shop
            keeps serving.
          ask:
            question: The missing image is about to be pushed. When does the new Pod start?
            choices:
              - text: At the kubelet's next retry
                right: true
                say: The delay between retries doubles, up to five minutes.
              - text: As soon as the image is pushed
                say: A registry does not notify the kubelet of new tags.
              - text: Only after you delete it
                say: The kubelet never stops retrying.
    - at: 2m
      registry:
        publish: example.com/shop:2
        size: 40M
      stops:
        - see: fault
          after: 5s
          mark: pod/shop-7*
          title: The image is pushed
          say: The registry now has the tag, but it does not notify the kubelet. Pod {marked} still waits for its timer.
          note: Deleting the Pod would only reset the back-off.
        - see: pod_ready pod
          after: 0s
          title: The next pull succeeds
          say: >-
            The timer expires, and the kubelet pulls the image. Pod {pod} starts, so the Deployment deletes an old Pod
            and creates the next new one.
        - see: deployment.complete
          after: 3s
          title: Version 2 runs
          say: >-
            The Deployment replaces the old Pods, and {replicas:#Pod} now run `shop:2`. Once the image existed, you only
            had to wait.
          note: Each node keeps the image, so further Pods there start without a pull.
  expect:
    - eventually:
        get: pods
        where:
          status.containerStatuses[shop].state.waiting.reason: ErrImagePull
      from: 20s
      by: 25s
      say: the pull fails with ErrImagePull
    - eventually:
        get: pods
        where:
          status.containerStatuses[shop].state.waiting.reason: ImagePullBackOff
      from: 20s
      by: 30s
      say: the kubelet backs off before it retries
    - always:
        get: deployment/shop
        where:
          status.availableReplicas: {atLeast: 2}
      from: 10s
      say: the old version keeps serving throughout
    - stays:
        get: deployment/shop
        where:
          status.updatedReplicas: 2
          status.availableReplicas: 2
          status.unavailableReplicas: {exists: false}
      from: 2m
      by: 4m30s
      say: the rollout completes once the image exists
