apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: crash-loop
spec:
  title: "CrashLoopBackOff: a container keeps crashing"
  tags: [CrashLoopBackOff, restartPolicy, kubelet, exit code, logs]
  about: |
    An application exits with an error two seconds after it starts. The kubelet keeps restarting the container and
    doubles the delay each time. While it waits, the status is CrashLoopBackOff. Later, you add the missing setting.
  replayable: true
  seed: 1
  cluster:
    nodes: 1
  until: 12m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/app.yaml
      stops:
        - see: kubelet.container.started
          after: 1s
          figure: kubelet
          show: [pod/app-*, api]
          mark: run
          title: The container starts
          say: >-
            The **kubelet**, the agent on each node, starts the container of Pod {pod}. Its application needs an
            environment variable that is missing.
          note: With `kubectl`, the command-line tool, you created a **Deployment**, which manages this Pod.
        - see: pod_restarted pod
          after: 1s
          mark: exit
          title: A crash and a restart
          say: >-
            The application exits with **exit code** 1; any code except 0 means an error. The kubelet restarts the
            container at once, in the same Pod.
          note: The Pod's last state shows how the previous run ended. Start debugging there.
        - see: pod_waits pod
          after: 4s
          mark: back-off
          title: CrashLoopBackOff
          say: >-
            After the second crash, the kubelet waits {timer:duration} before it restarts the container. This delay is a
            **back-off**, and the status during it is **CrashLoopBackOff**.
          note: >-
            This status is not the error itself: it only says that the kubelet is waiting. The Pod's phase, a rough
            summary, stays Running.
        - see: pod_waits pod
          after: 4s
          mark: back-off
          title: A longer delay
          say: The container has crashed again. This time, the kubelet waits {timer:duration}.
          ask:
            question: The container keeps crashing. What happens over the next hour?
            choices:
              - text: The delay doubles, up to five minutes
                right: true
                say: The kubelet keeps retrying, because the cause may be temporary.
              - text: The Pod moves to another node
                say: A Pod is bound to one node for its whole lifetime.
              - text: The kubelet stops at six restarts
                say: The kubelet has no limit on the number of restarts.
        - see: pod_waits pod
          where: {back_off: 1m20s}
          after: 20s
          mark: back-off
          title: The delay doubles
          say: Each crash doubles the delay. After {restarts:#restart}, it is {timer} s.
        - see: pod_waits pod
          all: true
          after: 20s
          mark: back-off
          title: The longest delay
          say: The delay stops growing at {timer} s, or five minutes, but the kubelet never stops retrying.
          note: The delay is reset once the container has run for ten minutes.
          ask:
            question: Which kubectl command shows what the application printed before it exited?
            accept: [logs]
            answer: kubectl logs POD --previous shows the output of the container's previous run.
        - after: 100s
          mark: api
          title: The Pod is not replaced
          say: >-
            Pod {pod} has never been **ready** to serve requests, but it is still the only Pod. The Deployment only
            ensures that {replicas:#Pod} exists, so it does not replace it.
    - at: 8m
      kubectl: set env deployment/app PORT=8080
      stops:
        - see: pod_ready pod
          show: [deployment/app, api]
          mark: run
          title: You add the variable
          say: >-
            You add the missing variable to the Deployment. Such a change creates a new Pod, {pod}, which has no
            restarts and no back-off.
        - see: deployment.complete
          after: 2m
          mark: pod/app-*
          title: The cause is fixed
          say: >-
            Pod {marked} keeps running, and the old Pod is deleted. Restarts could not add the variable: you had to find
            the cause and fix it.
  expect:
    - eventually:
        get: pods
        selector: app=app
        where:
          status.containerStatuses[app].state.waiting.reason: CrashLoopBackOff
      by: 30s
      say: the kubelet reports CrashLoopBackOff
      timing:
        later: 15s
        because: a real kubelet checks a crashed container only at intervals, with a random delay
    - eventually:
        get: pods
        selector: app=app
        where:
          status.containerStatuses[app].restartCount: 5
      from: 2m30s
      by: 6m
      say: "the back-off doubles after each crash: 10, 20, 40, and 80 seconds before the fifth restart"
      timing:
        since:
          get: pods
          where:
            status.containerStatuses[app].restartCount: 4
            status.containerStatuses[app].state.running: {exists: false}
        event: the crash
        later: 15s
        because: a real kubelet checks a crashed container only at intervals, with a random delay
    - eventually:
        get: pods
        selector: app=app
        where:
          status.containerStatuses[app].restartCount: 6
          status.containerStatuses[app].state.waiting.message: {contains: back-off 5m0s restarting}
      say: after the seventh crash, the kubelet reports the maximum back-off of five minutes
      timing:
        since:
          get: pods
          where:
            status.containerStatuses[app].restartCount: 6
            status.containerStatuses[app].state.running: {exists: false}
        event: the crash
        later: 90s
        because: a real kubelet reports the back-off only when it next checks the container, up to 90 s later
    - never:
        get: deployment/app
        where:
          status.availableReplicas: {atLeast: 1}
      from: 20s
      by: 8m
      say: the Deployment is unavailable while its container is crashing
    - stays:
        get: deployment/app
        where:
          status.availableReplicas: 1
      from: 8m
      by: 9m
      say: the fixed version runs
