apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: restart-rules
spec:
  title: Container restart rules and exit codes
  tags: [restartPolicy, restartPolicyRules, exit code, RestartAllContainers, init container]
  about: |
    Three worker Pods have the restart policy Never, but restart rules can override it for specific exit codes. The
    first worker exits with code 42, which matches a rule, so it is restarted. The second exits with code 1, so its Pod
    fails with a termination message. The third has a rule that restarts all containers in its Pod.
  replayable: true
  replay:
    minVersion: v1.36
  seed: 1
  cluster:
    nodes: 1
  until: 2m
  steps:
    - at: 0s
      open: node/node-1
      kubectl:
        - apply -f manifests/workers.yaml
        - create deployment web --image=nginx:1.29
      ask:
        - question: A rule restarts the first worker. Where does it run?
          choices:
            - text: In the same Pod
              right: true
              say: The kubelet restarts the container and increases its restart count.
            - text: In a replacement Pod
              say: That requires a controller, such as the Job controller.
        - question: The third worker's rule is RestartAllContainers. Does the init container also run again?
          after: 1m30s
          choices:
            - text: "Yes"
              right: true
              say: The Pod restarts in place and keeps its name, IP address and volumes.
            - text: "No"
              say: Init containers are only skipped when a single container is restarted.
  expect:
    - eventually:
        get: pod/patient
        where:
          status.phase: Running
          status.containerStatuses[work].restartCount: {atLeast: 2}
      by: 60s
      say: exit code 42 causes a restart
    - stays:
        get: pod/strict
        where:
          status.phase: Failed
          status.containerStatuses[work].restartCount: 0
          status.containerStatuses[work].state.terminated.message: {matches: "no such order"}
      by: 30s
      say: exit code 1 fails the Pod, and the termination message gives the reason
    - eventually:
        get: pod/together
        where:
          status.phase: Running
          status.initContainerStatuses[prepare].restartCount: {atLeast: 1}
          status.containerStatuses[work].restartCount: {atLeast: 1}
          status.containerStatuses[helper].restartCount: {atLeast: 1}
      by: 70s
      say: one container's exit restarts all containers, starting with the init container
