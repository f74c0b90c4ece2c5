apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: sidecar
spec:
  title: Sidecar containers in a Job
  tags: [sidecar, init container, Job, restartPolicy]
  about: |
    Two Jobs each run a 20-second task next to a proxy container. In the first Job, the proxy is a regular container. In
    the second, it is a sidecar: an init container with `restartPolicy: Always`.
  replayable: true
  cluster:
    nodes: 1
  until: 2m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/plain.yaml
      stops:
        - see: kubelet.pod.start
          after: 1500ms
          figure: kubelet
          show: [job/plain, pod/plain-*]
          mark: job/plain
          title: A Job
          say: >-
            A **Job** runs a Pod until it has completed its task. This task needs a helper, a proxy server, in the same
            Pod.
        - see: pod_ready pod
          after: 2s
          mark: run
          title: Two containers
          say: "Pod {pod} has two regular containers: `work` runs the task, and `proxy` is the helper."
          ask:
            question: The task exits after 20 seconds. What happens to the Job?
            choices:
              - text: It completes
                say: A Pod only succeeds when all of its containers have exited successfully.
              - text: It never completes
                right: true
                say: The proxy is a server, so it keeps running.
        - see: pod_unready pod
          after: 4s
          mark: exit
          title: The task exits
          say: >-
            `work` exits with code 0, which means success. But `proxy` is a server and never exits, so the Pod stays
            Running.
        - after: 30s
          mark: job/plain
          title: The Job never completes
          say: The Job waits for the whole Pod, so it counts no completion.
    - at: 1m
      kubectl: apply -f manifests/sidecar.yaml
      stops:
        - see: container_started
          after: 150ms
          show: [job/with-sidecar, pod/with-sidecar-*]
          mark: run
          title: A sidecar
          say: >-
            In a second Job, the proxy is a **sidecar**: an init container with `restartPolicy: Always`. **Init
            containers** start before the regular ones.
          ask:
            question: The task normally waits until an init container has exited. When does it start with a sidecar?
            choices:
              - text: When the proxy has exited
                say: That only applies to a regular init container.
              - text: When the proxy has started
                right: true
                say: The kubelet, the node's agent, waits for a sidecar to start, not to exit.
        - see: pod_ready pod
          after: 500ms
          mark: run
          title: The sidecar starts first
          say: >-
            In Pod {pod}, the node's agent, the **kubelet**, starts the sidecar first. It then starts `work`, while the
            sidecar keeps running.
        - see: pod_ended pod
          after: 2s
          mark: signal
          title: The sidecar is stopped
          say: When `work` exits, the kubelet stops the sidecar. The Pod has succeeded.
          note: The sidecar's exit code does not affect that result.
    - at: 1m50s
      kubectl: get jobs
      stops:
        - see: output
          all: true
          within: 2s
          show: [job/plain, job/with-sidecar, pod/*]
          mark: job/with-sidecar
          title: Complete
          say: >-
            The second Job is complete, and the first is still waiting. Make a helper a sidecar, so that it ends with
            the task.
  expect:
    - never:
        get: job/plain
        where:
          status.succeeded: 1
      say: the Job with two regular containers never completes
    - inTheEnd:
        get: job/with-sidecar
        where:
          status.succeeded: 1
      say: the Job with a sidecar is complete
