apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: graceful-termination
spec:
  title: "Graceful Pod termination: preStop, SIGTERM and SIGKILL"
  tags: [Terminating, preStop, SIGTERM, SIGKILL, terminationGracePeriodSeconds]
  about: |
    Three Pods are deleted at the same time. One has a preStop hook that waits ten seconds, one runs a shell that
    ignores SIGTERM, and one has a hook that takes longer than its grace period.
  replayable: true
  seed: 1
  cluster:
    nodes: 1
  until: 2m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/pods.yaml
      stops:
        - see: pod_ready pod
          all: true
          within: 5s
          after: 3s
          figure: kubelet
          show: [pod/polite, pod/deaf, pod/late]
          mark: run
          title: Three Pods
          say: >-
            The Pods `polite` and `late` run a web server, and `deaf` runs a shell script. You will delete all three at
            once.
        - mark: plan
          title: A preStop hook
          say: >-
            To stop a container, the node's agent, the **kubelet**, first runs its **preStop hook**, an optional
            command. Then it sends **SIGTERM**, a signal that asks the process to exit.
          ask:
            question: The shell in the Pod deaf ignores SIGTERM. How will it be stopped?
            choices:
              - text: It is killed right after SIGTERM
                say: The kubelet first gives it time to exit.
              - text: It is killed after a time limit
                right: true
                say: That limit is the grace period. Then the kubelet sends SIGKILL.
              - text: It is not stopped
                say: The kubelet sends SIGKILL, a signal that cannot be ignored.
    - at: 30s
      kubectl: delete pod polite deaf late --wait=false
      stops:
        - see: deleted pod
          all: true
          within: 2s
          after: 1s
          mark: deadline
          title: Terminating
          say: >-
            Deleting a Pod only marks it as **Terminating**. Its containers keep running, and get a **grace period**, a
            time limit to exit.
          note: >-
            Each Pod sets its limit in `terminationGracePeriodSeconds`. After it, the signal SIGKILL ends the process by
            force.
        - after: 2s
          mark: pod/late
          title: The hook runs
          say: >-
            The hook of `late` needs 60 s, which is longer than its grace period. Its web server has not received
            SIGTERM yet.
          ask:
            question: Does the kubelet wait for a preStop hook that takes longer than the grace period?
            choices:
              - text: "Yes"
                say: The hook and the application share the grace period.
              - text: "No"
                right: true
                say: It sends SIGTERM when the grace period ends, and the application gets only two more seconds.
        - see: kubelet.container.stopping pod/late
          mark: signal
          title: The hook is too slow
          say: >-
            The grace period of `late` ends after {grace:duration}. The kubelet stops waiting for the hook, sends
            SIGTERM, and allows only two more seconds.
        - see: gone pod/late
          after: 2s
          mark: pod/polite
          title: A useful delay
          say: >-
            `late` has exited. The hook of `polite` still sleeps, so its web server can keep answering requests.
          note: Meanwhile, every node learns that it must send no new requests to this Pod.
        - see: pod_ended pod/polite
          mark: signal
          title: A clean exit
          say: >-
            After {elapsed:duration}, the hook ends and the kubelet sends SIGTERM. The web server exits with code 0,
            which means success, long before its grace period ends.
        - after: 4s
          mark: pod/deaf
          title: SIGTERM is ignored
          say: >-
            `deaf` has no hook, so the kubelet sent SIGTERM at once. Its shell ignores the signal and keeps running.
          note: A container's main process, PID 1, only receives SIGTERM if it has a handler for that signal.
        - see: pod_ended pod/deaf
          mark: signal
          title: SIGKILL
          say: >-
            After {elapsed:duration}, the grace period ends. The kubelet sends **SIGKILL**, which ends the process at
            once, with exit code {code}.
          note: An application that handles SIGTERM can finish its work first, and its Pod is deleted sooner.
  expect:
    - always:
        get: pod/polite
        where:
          metadata.deletionTimestamp: {exists: true}
          status.phase: Running
          status.containerStatuses[web].ready: true
      from: 31s
      by: 39s
      say: the Pod polite keeps serving for ten seconds, because its hook delays SIGTERM
    - stays:
        get: pod/polite
        count: 0
      from: 35s
      by: 42s
      say: then nginx exits immediately on SIGTERM
      timing:
        since: {get: pod/polite, where: {metadata.deletionTimestamp: {exists: true}}}
        event: the deletion
        tolerance: 4s
    - always:
        get: pod/deaf
        count: 1
      from: 31s
      by: 49s
      say: the shell runs as PID 1 and ignores SIGTERM
    - eventually:
        get: pod/deaf
        where:
          status.containerStatuses: {some: {state.terminated.exitCode: 137}}
      say: SIGKILL ends the shell with exit code 137
    - stays:
        get: pod/deaf
        count: 0
      from: 35s
      by: 52s
      say: it is killed after its grace period of 20 seconds
      timing:
        since: {get: pod/deaf, where: {metadata.deletionTimestamp: {exists: true}}}
        event: the deletion
        tolerance: 4s
    - stays:
        get: pod/late
        count: 0
      from: 35s
      by: 39s
      say: a hook is stopped when the grace period ends, and the container gets two more seconds
      timing:
        since: {get: pod/late, where: {metadata.deletionTimestamp: {exists: true}}}
        event: the deletion
        tolerance: 4s
