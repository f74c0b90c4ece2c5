apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: stuck-rollout
spec:
  title: A stuck rollout and a rollback
  tags: [Deployment, rollout, rollback, ProgressDeadlineExceeded, readinessProbe]
  about: |
    The readiness probe of a new revision uses the wrong port, so the new Pods never become ready. The rolling update
    stops automatically, but Kubernetes does not roll it back.
  replayable: true
  seed: 1
  parameters:
    probe:
      title: The readiness probe of the new revision
      default: wrong-port
      values: {wrong-port: {httpGet: {port: 8080}}, none: null}
  cluster:
    nodes: 2
  until: 3m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          figure: rolling-update
          mark: old
          title: A healthy Deployment
          say: >-
            A **Deployment** keeps {replicas:#Pod} of a shop running. Its **ReplicaSet** creates them from a
            **template**, a description of the Pod.
          note: Each version of the template is a **revision**, and has a separate ReplicaSet.
        - mark: unavailable
          title: The limits of a rollout
          say: >-
            A **rollout** replaces the Pods with those of a new revision. Meanwhile, at most {total_max} may exist, and
            {available_min} must stay **available**: ready to serve traffic.
          note: The settings `maxSurge` and `maxUnavailable` define these limits.
    - at: 30s
      kubectl: >-
        patch deployment shop -p '{"spec":{"template":{"spec":{"containers":[{"name":"web","image":"nginx:1.28",
        "readinessProbe":${probe}}]}}}}'
      stops:
        - see: created replicaset
          mark: new
          title: A broken revision
          say: >-
            You roll out revision {new_revision}. Its **readiness probe**, the check that a Pod can serve traffic, uses
            the wrong port.
          ask:
            question: The new Pods never become ready. How many of them are created?
            choices:
              - text: One
                say: Deleting an old Pod makes room for a second new one.
              - text: Two
                right: true
                say: One fits below the upper limit, and one replaces the only old Pod that may be deleted.
              - text: Four
                say: That would exceed the upper limit, because three old Pods must stay.
        - see: deployment.rolling-update-waits
          after: 10s
          mark: now
          title: The rollout is stuck
          say: >-
            The new Pods run, but never become ready. Both limits are reached, so the remaining {old_replicas:#old Pod}
            keep serving.
          ask:
            question: The rollout makes no progress for a long time. What does Kubernetes do?
            choices:
              - text: It restores the old revision
                say: A Deployment never rolls back automatically.
              - text: It deletes the other old Pods
                say: That would break the limit of maxUnavailable.
              - text: It only reports the problem
                right: true
                say: It records the problem in the Deployment's status.
        - see: deployment.progress.deadline-exceeded
          mark: deadline
          title: The progress deadline
          say: >-
            After {deadline_seconds:duration} without progress, the **controller**, the program that runs the rollout,
            reports ProgressDeadlineExceeded. It changes neither ReplicaSet.
          note: The default deadline is 10 minutes. If the new Pods became ready later, the rollout would continue.
          ask:
            question: Which kubectl rollout command restores the old revision?
            accept: [undo]
            answer: Run kubectl rollout undo deployment/shop.
    - at: 2m
      kubectl: rollout undo deployment/shop
      stops:
        - see: deployment.scale-down-unavailable
          mark: new
          title: A rollback
          say: >-
            A **rollback** copies the previous template into the Deployment. The first ReplicaSet is reused, and is now
            revision {new_revision}.
        - see: deleted pod
          all: true
          within: 2s
          mark: old
          title: The broken Pods are deleted
          say: >-
            The controller scales the broken revision down to {old_replicas}. Its Pods were not available, so deleting
            them does not break the lower limit.
        - see: deployment.complete
          after: 2s
          mark: now
          title: Recovery
          say: >-
            All {replicas:#Pod} are available again. The readiness probe and the lower limit kept the shop running, but
            you had to start the rollback.
  expect:
    - always:
        get: deployment/shop
        where:
          status.availableReplicas: {atLeast: 3}
      from: 30s
      say: at least three of the four replicas stay available
    - eventually:
        get: deployment/shop
        where:
          status.conditions[Progressing].status: "False"
          status.conditions[Progressing].reason: ProgressDeadlineExceeded
      from: 1m30s
      by: 1m35s
      say: after a minute without progress, the Deployment reports ProgressDeadlineExceeded
      timing:
        since: {get: deployment/shop, where: {status.updatedReplicas: 2, status.availableReplicas: 3}}
        event: the last progress
        tolerance: 3s
    - always:
        get: deployment/shop
        where:
          status.updatedReplicas: 2
          status.unavailableReplicas: 2
      from: 40s
      by: 2m
      say: the rollout stays stuck, and there is no automatic rollback
    - stays:
        get: deployment/shop
        where:
          status.availableReplicas: 4
          status.replicas: 4
          spec.template.spec.containers[web].image: nginx:1.27
      from: 2m
      by: 2m15s
      say: after the rollback, four replicas run the old revision
