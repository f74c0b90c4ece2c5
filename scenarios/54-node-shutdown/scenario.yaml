apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: node-shutdown
spec:
  title: Graceful and non-graceful node shutdown
  tags: [graceful node shutdown, shutdownGracePeriod, kubelet, NotReady, eviction]
  about: |
    On node-1, graceful node shutdown is enabled: the kubelet can delay a shutdown by up to 30 seconds. node-2 uses the
    default settings. Both nodes are shut down normally. Compare how long it takes to replace their Pods.
  seed: 2
  cluster:
    nodes:
      - name: node-1
        kubelet: {shutdownGracePeriod: 30s, shutdownGracePeriodCriticalPods: 10s}
      - name: node-2
      - name: node-3
  until: 12m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 5s
          figure: kubelet
          show: [node/node-1, node/node-2]
          mark: plan
          title: Two kinds of node
          say: >-
            On node-1, **graceful node shutdown** is enabled: its kubelet, the node's agent, may delay a shutdown to
            stop the Pods. node-2 has the default settings.
          note: The kubelet's setting is `shutdownGracePeriod`.
          ask:
            question: node-1 shuts down. When are its Pods replaced?
            choices:
              - text: After almost six minutes
                say: That applies to a node that stops without reporting it.
              - text: Within a few seconds
                right: true
                say: The kubelet reports them as terminated, so the ReplicaSet controller replaces them.
    - at: 30s
      fault: {stop: node-1}
      stops:
        - see: condition_changed node/node-1
          where: {status: 'False'}
          after: 50ms
          show: [node/node-1, deployment/web, api]
          title: The kubelet reports it
          say: node-1 is shutting down. Its kubelet sets the node to NotReady, so that it gets no new Pods.
          note: Its Pods get 20 of the 30 s. The rest is reserved for critical system Pods.
        - see: pod_ended pod
          mark: exit
          title: The Pod is terminated
          say: >-
            The kubelet stops its containers, and reports that their Pod has ended. The control plane now knows that a
            replica is missing.
        - see: deployment.complete
          mark: start-time
          title: A quick replacement
          say: >-
            A new Pod runs on another node. All {replicas} replicas are ready again, **{elapsed:duration}** after the
            shutdown.
          note: The old Pod stays in the API. Its phase is Succeeded, because nginx exited with 0; otherwise it is Failed.
          ask:
            question: node-2 shuts down without this setting. When are its Pods replaced?
            choices:
              - text: Only when the node comes back
                say: They are evicted after they have tolerated the taint for 300 s.
              - text: After almost six minutes
                right: true
                say: To the control plane, this looks the same as a power failure.
              - text: Also within a few seconds
                say: The kubelet does not report that they have stopped.
    - at: 2m
      fault: {stop: node-2}
      stops:
        - see: fault
          after: 15s
          show: [node/node-2, deployment/web]
          title: node-2 reports nothing
          say: >-
            {target} just stops, and so do its containers. The API still shows it as Ready, until a grace period without
            a report has passed.
        - see: taint-eviction.countdown
          all: true
          within: 2s
          after: 20s
          mark: node/node-2
          title: A second wait
          say: >-
            The node is now Unknown, but it might only be unreachable. Kubernetes waits {seconds:duration} before it
            deletes Pods {pods}.
        - see: deployment.complete
          mark: start-time
          title: A slow replacement
          say: >-
            This time, the replicas are ready again after **{elapsed:duration}**. To the control plane, such a shutdown
            looks like a power failure.
  expect:
    - eventually:
        get: node/node-1
        where:
          status.conditions[Ready].status: "False"
          status.conditions[Ready].message: node is shutting down
      from: 30s
      by: 31s
      say: node-1 reports that it is shutting down
    - eventually:
        get: pods
        selector: app=web
        where:
          status.phase: Succeeded
          status.conditions[DisruptionTarget].reason: TerminationByKubelet
          status.conditions[DisruptionTarget].message: Pod was terminated in response to imminent node shutdown.
      from: 30s
      by: 35s
      say: its Pods are Succeeded, and their condition DisruptionTarget names the shutdown
    - eventually:
        get: deployment/web
        where:
          status.availableReplicas: 4
      from: 32s
      by: 45s
      say: they are replaced within seconds
    - eventually:
        get: node/node-2
        where:
          status.conditions[Ready].status: Unknown
      from: 2m30s
      by: 3m20s
      say: node-2 is marked Ready=Unknown after 40 to 50 seconds
    - stays:
        get: deployment/web
        where:
          status.availableReplicas: 4
      from: 3m
      by: 9m
      say: its Pods are replaced five minutes later
