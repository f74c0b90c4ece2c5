apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: changed-configuration
spec:
  title: "Updating a ConfigMap: environment variables, volumes and subPath"
  tags: [ConfigMap, environment variable, volume, subPath, rollout restart]
  about: |
    An application reads a color from a ConfigMap in three ways: as an environment variable, as a file in a volume, and
    as a file mounted with subPath. Then the ConfigMap is updated.
  replayable: true
  replay:
    sameOutput: [2, 4]
  cluster:
    nodes: 1
  until: 3m
  steps:
    - at: 0s
      kubectl: apply -f manifests/painter.yaml
      stops:
        - see: deployment.complete
          after: 3s
          mark: configmap/paint
          figure: dependencies
          show: [configuration]
          title: A ConfigMap
          say: A **ConfigMap** stores settings outside the container image. This one sets `COLOUR` to red.
          note: Its other key, `show`, is a script that prints what the container sees.
          ask:
            question: You will change the ConfigMap to blue. Does that make the Deployment replace its Pod?
            choices:
              - text: "Yes"
                say: Only a change to the Pod template, the Deployment's description of its Pods, does that.
              - text: "No"
                right: true
                say: The Deployment refers to the ConfigMap by name, and the name has not changed.
    - at: 20s
      kubectl:
        - exec deployment/painter -- sh /paint/show
        - patch configmap paint -p '{"data":{"COLOUR":"blue"}}'
      stops:
        - see: output
          mark: copies
          output: true
          title: Three ways to read it
          say: >-
            The Pod reads the color as an environment variable, as a file in a **volume**, and through **subPath**.
            All three are red.
          note: >-
            A volume shows the whole ConfigMap as a directory. With `subPath`, the container gets only one file of it.
        - see: output
          after: 1s
          mark: configmap/paint
          title: The ConfigMap changes
          say: You change `COLOUR` to blue. The Deployment has not changed, so it keeps its Pod.
          ask:
            question: More than a minute after the change, which of the three values are blue?
            choices:
              - text: All three
                say: Environment variables are set once, when the container starts.
              - text: Only the file in the volume
                right: true
                say: The kubelet, the node's agent, updates volumes, but not subPath files.
              - text: None
                say: The kubelet, the node's agent, updates volumes about once a minute.
    - at: 2m
      kubectl: exec deployment/painter -- sh /paint/show
      stops:
        - see: output
          mark: copies
          output: true
          title: Only the file changes
          say: >-
            The node's agent, the **kubelet**, has updated the file in the volume. The variable and the subPath file are
            still red.
        - mark: deployment/painter
          title: No warning
          say: The Deployment shows its Pod as ready. Nothing in the API reports that the Pod uses an outdated setting.
    - at: 2m10s
      kubectl: rollout restart deployment/painter
      stops:
        - see: deleted pod
          mark: deployment/painter
          title: A new Pod
          say: >-
            `kubectl rollout restart` replaces the Pods of a Deployment. A new Pod has started, and Pod {pod} is
            deleted.
    - at: 2m50s
      kubectl: exec deployment/painter -- sh /paint/show
      stops:
        - see: output
          mark: pod/painter-*
          output: true
          title: All three are blue
          say: >-
            Pod {marked} has read all three values at its start. After you change a ConfigMap, replace the Pods that use
            it.
  expect:
    - never:
        get: replicasets
        count: 2
      by: 2m5s
      say: updating the ConfigMap does not start a rollout
    - never:
        get: pods
        where:
          status.containerStatuses: {some: {restartCount: {atLeast: 1}}}
      say: no container is restarted either
    - inTheEnd:
        get: replicasets
        count: 2
      say: kubectl rollout restart creates a new ReplicaSet
