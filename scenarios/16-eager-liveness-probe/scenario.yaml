apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: eager-liveness-probe
spec:
  title: A liveness probe kills a slow-starting container
  tags: [livenessProbe, startupProbe, readinessProbe, CrashLoopBackOff, kubelet]
  about: |
    A dictionary service needs 40 seconds to start. Its liveness probe runs every five seconds with a failure threshold
    of three, so the kubelet keeps restarting the container before it has finished loading.
  replayable: true
  seed: 1
  parameters:
    initialDelay: {title: Seconds before the first liveness probe, default: 0, min: 0, max: 120}
  cluster:
    nodes: 1
  until: 5m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/dictionary.yaml
      stops:
        - see: pod_ready pod
          after: 3s
          show: [deployment/dictionary, pod/dictionary-*]
          title: A slow start
          say: >-
            The **kubelet**, the agent on the node, starts the container of Pod {pod}. Its application first loads a
            dictionary, which takes 40 s.
          note: The Pod shows as Ready, because it has no readiness probe, the check that it can serve requests.
        - see: kubelet.probe.liveness-failed
          title: A liveness probe
          say: >-
            Every {period:duration}, the kubelet runs a **liveness probe**, a check that the application still works.
            The check fails, because the application is still loading.
        - see: kubelet.probe.kill
          after: 0s
          title: The third failure
          say: >-
            After {threshold} failures in a row, the kubelet assumes that the application hangs, and kills the
            container.
          note: "The application's log shows no error. The cause is in the Pod's events: `kubectl describe pod`."
          ask:
            question: Does the application get more time to start after each restart?
            choices:
              - text: "Yes"
                say: Only the delay before a restart grows. The probe stays the same.
              - text: "No"
                right: true
                say: It needs 40 s, but the probe always allows only three failures, 5 s apart.
        - see: pod_restarted pod
          after: 1s
          title: Back to the start
          say: >-
            The kubelet restarts the container, and the loading begins again. The application needs 40 s, but never gets
            that long.
          note: Exit code 137 means that the process was killed.
        - see: pod_waits pod
          after: 2s
          title: CrashLoopBackOff
          say: >-
            After {restarts:#restart}, the kubelet waits before the next one. The status is **CrashLoopBackOff**,
            although the application has never crashed.
          ask:
            question: Which kind of probe delays the liveness probe until the application has started?
            accept: [startup, startupProbe]
            answer: A startup probe. Liveness and readiness probes only begin after it has succeeded.
    - at: 3m
      kubectl: apply -f manifests/startup-probe.yaml
      stops:
        - see: kubelet.container.startup-failing
          title: A startup probe
          say: >-
            You add a **startup probe**, which creates Pod {pod}. Until this probe succeeds once, the kubelet does not
            run the liveness probe.
        - see: kubelet.container.startup-failing
          all: true
          title: Time to load
          say: >-
            The startup probe has failed {failures:#time}, but it allows {threshold} failures. The container keeps
            loading, without a restart.
        - see: deployment.complete
          after: 5s
          mark: pod/dictionary-*
          title: Ready without a restart
          say: >-
            The dictionary is loaded, the startup probe succeeds, and Pod {marked} replaces the old Pod. From now on,
            the liveness probe can detect a real hang.
  expect:
    - eventually:
        get: events
        where:
          reason: Killing
          message: Container dictionary failed liveness probe, will be restarted
      by: 30s
      say: an event reports that the kubelet kills the container, and why
      timing:
        since: {get: events, where: {reason: Unhealthy}}
        event: the first failed probe
    - eventually:
        get: pods
        selector: app=dictionary
        where:
          status.containerStatuses[dictionary].restartCount: {atLeast: 3}
      by: 3m
      say: the container keeps restarting before it has loaded its data
      timing: {tolerance: 10s}
    - stays:
        get: pods
        selector: app=dictionary
        where:
          status.containerStatuses[dictionary].restartCount: 0
          status.conditions[Ready].status: "True"
        count: 1
      from: 3m1s
      by: 4m
      say: with the startup probe, the container becomes ready without a restart
      timing: {tolerance: 6s}
