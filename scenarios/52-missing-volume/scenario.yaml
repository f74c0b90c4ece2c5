apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: missing-volume
spec:
  title: "Stuck in ContainerCreating: FailedMount"
  tags: [ContainerCreating, FailedMount, ConfigMap, volume, Pending]
  about: |
    A Pod mounts a ConfigMap that does not exist. The kubelet creates no container until all volumes are mounted. It
    retries the mount with exponential backoff: after half a second, one second, two seconds and so on.
  replayable: true
  seed: 1
  parameters:
    optional: {title: Whether the volume is optional, default: false, values: [false, true]}
  cluster:
    nodes: 1
  until: 3m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/app.yaml
      stops:
        - see: pod_bound pod
          mark: configmap/app-settings
          figure: dependencies
          show: [configuration]
          title: Files from a ConfigMap
          say: >-
            A **ConfigMap** stores settings. Pod {pod} **mounts** one as a **volume**, so that its container sees them
            as files, but this ConfigMap does not exist.
          ask:
            question: The ConfigMap of a volume is missing. Does the container start?
            choices:
              - text: It starts without the files
                say: That only happens if the volume is marked as optional.
              - text: It waits for the ConfigMap
                right: true
                say: All volumes must be mounted first.
        - after: 3s
          mark: pod/app-*
          title: ContainerCreating
          say: >-
            The **kubelet**, the agent on the node, creates no container until all volumes are mounted. The status stays
            **ContainerCreating**, which does not look like an error.
          ask:
            question: The Pod stays in ContainerCreating. Which kubectl command shows the reason?
            accept: [describe, events, event, ev]
            answer: kubectl describe pod lists the Pod's events. The event FailedMount names the missing ConfigMap.
        - see: kubelet.volume.missing-source
          where: {wait: 8}
          mark: attempts
          title: The kubelet retries
          say: Each attempt to mount the volume fails. The kubelet now waits {wait:duration} before it tries again.
          note: It reports each failure as an **event**, a message about the Pod, with the reason FailedMount.
        - see: kubelet.volume.missing-source
          all: true
          after: 2s
          mark: attempts
          title: The delay doubles
          say: The delay doubles after each failure, and is now {wait:duration}. It can grow to about two minutes.
          ask:
            question: You are about to create the ConfigMap. What else do you need to do?
            choices:
              - text: Delete the Pod
                say: That is not necessary. It would only skip the wait for the next retry.
              - text: Nothing, just wait
                right: true
                say: The kubelet mounts the ConfigMap at its next retry.
    - at: 60s
      kubectl: create configmap app-settings --from-literal=colour=blue
      stops:
        - see: created configmap
          after: 0s
          title: You create the ConfigMap
          say: The ConfigMap now exists, but that does not trigger a mount. The Pod still waits for its timer.
        - see: pod_ready pod
          title: The container starts
          say: >-
            At its next retry, the kubelet mounts the volume and starts the container. You did not need to recreate Pod
            {pod}.
          note: "If a Pod stays in ContainerCreating, read its events: the status does not give the reason."
  expect:
    - eventually:
        get: events
        where:
          reason: FailedMount
          message: 'MountVolume.SetUp failed for volume "settings" : configmap "app-settings" not found'
      by: 2s
      say: the FailedMount event names the volume and the reason
    - eventually:
        get: events
        where:
          reason: FailedMount
          count: {atLeast: 7}
      say: the delay doubles after each attempt, so the seventh comes after half a minute
      timing:
        since: {get: events, where: {reason: FailedMount}}
        event: the first attempt
        tolerance: 3s
    - always:
        get: pods
        selector: app=app
        where:
          status.phase: Pending
          status.containerStatuses[web].state.waiting.reason: ContainerCreating
      from: 5s
      by: 60s
      say: the Pod status only shows ContainerCreating
    - stays:
        get: pods
        selector: app=app
        where:
          status.phase: Running
      by: 2m10s
      say: the Pod starts automatically at the next retry
