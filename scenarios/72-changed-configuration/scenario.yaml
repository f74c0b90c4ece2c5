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
  cluster:
    nodes: 1
  until: 3m
  steps:
    - at: 0s
      kubectl: apply -f manifests/painter.yaml
    - at: 20s
      say: All three values are red. You change the ConfigMap to blue.
      ask:
        question: Does this change make the Deployment replace its Pod?
        choices:
          - text: "Yes"
            say: Only a change to the Pod template starts a rollout.
          - text: "No"
            right: true
            say: The Pod template references the ConfigMap by name, and the name has not changed.
      kubectl:
        - exec deployment/painter -- sh /paint/show
        - patch configmap paint -p '{"data":{"COLOUR":"blue"}}'
    - at: 2m
      say: More than a minute has passed.
      ask:
        question: Which of the three values are blue now?
        choices:
          - text: All three of them
            say: Environment variables are set once, when the container starts.
          - text: Only the volume file
            right: true
            say: The kubelet updates ConfigMap volumes, but not subPath mounts.
          - text: None of the three yet
            say: The kubelet updates ConfigMap volumes periodically.
      kubectl: exec deployment/painter -- sh /paint/show
    - at: 2m10s
      say: A rollout restart creates a new Pod, which reads all three values again.
      kubectl: rollout restart deployment/painter
    - at: 2m50s
      kubectl: exec deployment/painter -- sh /paint/show
  expect:
    - never:
        get: replicasets
        count: 2
      by: 2m5s
      say: updating the ConfigMap does not start a rollout
    - inTheEnd:
        get: replicasets
        count: 2
      say: kubectl rollout restart creates a new ReplicaSet
