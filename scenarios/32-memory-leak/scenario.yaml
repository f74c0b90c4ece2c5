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
      "example.com/cache:2": {image: "busybox:1.37", command: [sleep, "3600"]}
  seed: 1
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
      ask:
        - question: The container is close to its memory limit. What will its exit code be?
          after: 50s
          choices:
            - text: "137"
              right: true
              say: That is 128 + 9 (SIGKILL). The reason is OOMKilled.
            - text: "143"
              say: That is 128 + 15 (SIGTERM), but the OOM killer sends SIGKILL.
            - text: "1"
              say: The process is killed, so it cannot set an exit code.
        - question: Would doubling the memory limit fix the problem?
          after: 3m30s
          choices:
            - text: "No"
              right: true
              say: The leak would only take longer to reach the limit.
            - text: "Yes"
              say: That only helps an application whose memory usage stops growing.
    - at: 4m
      say: You roll out a version that fixes the leak.
      kubectl: set image deployment/cache cache=example.com/cache:2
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
    - never:
        get: pods
        where:
          status.containerStatuses[cache].lastState.terminated.reason: OOMKilled
      from: 4m10s
      say: the new version is not killed
