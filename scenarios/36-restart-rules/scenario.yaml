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
      stops:
        - after: 4s
          figure: kubelet
          show: [pod/patient, pod/strict, pod/together]
          mark: policy
          title: Three workers
          say: >-
            Three Pods have the **restart policy** Never: a container that exits is not restarted.
          note: A fourth Pod, a web server, is not involved.
        - show: [pod/patient, pod/strict, api]
          mark: rule
          title: A restart rule
          say: >-
            A **restart rule** overrides the policy for certain **exit codes**, the numbers that a process returns when
            it ends. `patient` and `strict` have the same rule: restart after code 42.
          note: Kubernetes gives 42 no special meaning. The application's author chose it.
          ask:
            question: The Pod patient will exit with code 42. Where does its container run next?
            choices:
              - text: In the same Pod
                right: true
                say: The kubelet restarts the container and increases its restart count.
              - text: In a replacement Pod
                say: That requires a controller, such as the Job controller.
        - see: pod_ended pod/strict
          mark: exit
          title: No rule matches
          say: >-
            `strict` exits with code 1. No rule matches, so the policy Never applies, and the Pod has failed
            permanently.
          note: Its status has the message that the application wrote to the file `/dev/termination-log`.
        - see: pod_restarted pod/patient
          after: 1s
          mark: run
          title: The rule matches
          say: >-
            `patient` exits with code 42. The **kubelet**, the agent on the node, restarts the container in the same
            Pod.
        - see: pod_waits pod/patient
          after: 2s
          mark: back-off
          title: The delay still applies
          say: >-
            `patient` exits again. As after any repeated crash, the kubelet now waits before each restart, and the
            status is **CrashLoopBackOff**.
          note: The delay starts at 10 s and doubles each time.
        - after: 0s
          show: [pod/together]
          mark: exit
          title: A rule for the whole Pod
          say: >-
            `together` has an **init container**, `prepare`, which ran to completion before the other two started. The
            rule of `work` is **RestartAllContainers**.
          ask:
            question: A rule with RestartAllContainers restarts a Pod. Does its init container run again?
            choices:
              - text: "Yes"
                right: true
                say: The Pod restarts in place and keeps its name, IP address and volumes.
              - text: "No"
                say: Init containers are only skipped when a single container is restarted.
        - see: pod_restarted pod/together
          mark: exit
          title: All containers are stopped
          say: >-
            `work` exits with code 42. The kubelet also kills `helper`, which has not failed, and removes all three
            containers.
          note: It skips their preStop hooks, and does not wait before the restart.
        - see: pod_ready pod/together
          after: 1s
          mark: run
          title: A restart in place
          say: >-
            `prepare` has run again, and then the other two have started: {restarts:#restart} in total. It is still the
            same Pod, with the same IP address and volumes.
          note: This suits containers that depend on each other.
  expect:
    - eventually:
        get: pod/patient
        where:
          status.phase: Running
          status.containerStatuses[work].restartCount: {atLeast: 2}
      by: 60s
      say: exit code 42 causes a restart
      timing:
        later: 6s
        because: a real kubelet checks a crashed container only at intervals, with a random delay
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
