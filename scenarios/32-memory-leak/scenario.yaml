apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: memory-leak
spec:
  title: "OOMKilled: a container exceeds its memory limit"
  tags: [OOMKilled, resource limits, memory leak, exit code 137, SIGKILL]
  about: |
    An application leaks 1Mi of memory per second and has a memory limit of 96Mi. After about a minute, the kernel's
    out-of-memory (OOM) killer terminates it. The kubelet restarts the container, and the cycle repeats.
  replayable: true
  replay:
    standIns:
      "example.com/cache:1":
        image: "busybox:1.36"
        # Fills 32 MiB, and then 1 MiB more every second.
        command:
          - sh
          - -c
          - |
            trap "exit 0" TERM
            awk 'BEGIN { m = "x"; while (length(m) < 1e6) m = m m; while (1) { a[++n] = n m; if (n > 29) system("sleep 1") } }' &
            wait $!
  seed: 1
  parameters:
    limit: {title: The memory limit, default: 96Mi, values: [64Mi, 96Mi, 192Mi, 512Mi]}
  cluster:
    nodes: 1
    images:
      example.com/cache:1:
        memory: 32Mi
        leak: 1Mi
      example.com/cache:2:
        memory: 32Mi
  until: 6m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/cache.yaml
      stops:
        - see: pod_ready pod
          after: 10s
          figure: chart
          show: [deployment/cache, memory]
          mark: limit
          title: A memory limit
          say: >-
            The container of Pod {pod} has a **memory limit**, the most memory that it may use. So far, it uses less
            than half of that.
          note: 1Mi is a mebibyte, about one megabyte. The container's **request** is reserved for it on its node.
        - after: 45s
          mark: memory
          title: A memory leak
          say: >-
            The application has a **memory leak**: it keeps taking memory and never releases it. The Pod still looks
            healthy.
          ask:
            question: The container is about to reach its memory limit. Can the application save its data first?
            choices:
              - text: Yes, it gets a warning
                say: A deleted Pod gets time to exit. A container that exceeds its memory limit does not.
              - text: No, it is killed at once
                right: true
                say: The kernel sends SIGKILL, a signal that a process cannot handle.
        - see: pod_unready pod
          mark: memory
          title: OOMKilled
          say: >-
            At the limit, the **kernel**, the core of Linux, kills the process. The reason is **OOMKilled**, where OOM
            means out of memory.
          note: >-
            Its exit code is 137, or 128 + 9: signal 9, SIGKILL, has ended the process at once. The application's log shows no
            error.
        - see: pod_restarted pod
          after: 25s
          mark: memory
          title: A restart
          say: >-
            The **kubelet**, the agent on the node, restarts the container. The new process uses little memory at first,
            but has the same leak.
          note: In `kubectl describe pod NAME`, the last state shows how the previous run ended.
        - see: pod_waits pod
          all: true
          after: 12s
          mark: period
          title: A slow crash loop
          say: >-
            The container is killed again and again. The kubelet now waits before each restart, and the status is
            **CrashLoopBackOff**.
          note: The delay doubles after each kill. Only the last state shows that memory is the cause.
          ask:
            question: Would doubling the memory limit fix the problem?
            choices:
              - text: "No"
                right: true
                say: The leak would only take longer to reach the limit.
              - text: "Yes"
                say: That only helps an application whose memory usage stops growing.
    - at: 4m
      kubectl: set image deployment/cache cache=example.com/cache:2
      stops:
        - see: deployment.complete
          after: 20s
          mark: pod/cache-*
          title: A fixed version
          say: You change the image to a version without the leak. Pod {marked} replaces the old Pod.
        - after: 85s
          mark: memory
          title: The memory stays flat
          say: >-
            The new container stays far below the limit. A limit protects the node's other Pods, but only a change to
            the application fixes a leak.
          note: "A CPU limit works differently: a container that reaches it is slowed down (throttled), not killed."
  expect:
    - eventually:
        get: pods
        where:
          status.containerStatuses[cache].lastState.terminated.reason: OOMKilled
          status.containerStatuses[cache].lastState.terminated.exitCode: 137
      from: 60s
      by: 70s
      say: the container is OOMKilled after 64 s
    - eventually:
        get: pods
        where:
          status.containerStatuses[cache].restartCount: {atLeast: 2}
      by: 4m
      say: it is killed again after the restart
      timing:
        later: 15s
        because: a real kubelet checks a crashed container only at intervals, with a random delay
    - never:
        get: pods
        where:
          status.containerStatuses[cache].lastState.terminated.reason: OOMKilled
      from: 4m10s
      say: the new version is not killed
