apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: rolling-update
spec:
  title: Rolling update of a Deployment
  tags: [Deployment, ReplicaSet, RollingUpdate, maxSurge, maxUnavailable, rollout]
  about: |
    A Deployment with eight replicas gets a new image. During the rolling update, at most two extra Pods exist
    (maxSurge) and at most two replicas are unavailable (maxUnavailable). Both limits default to 25%.
  replayable: true
  seed: 1
  parameters:
    maxSurge: {title: Extra Pods during the update, default: 25%, values: [0, 1, 25%, 50%, 100%]}
    maxUnavailable: {title: Unavailable Pods during the update, default: 25%, values: [0, 1, 25%, 50%, 100%]}
    strategy: {title: The strategy, default: RollingUpdate, values: [RollingUpdate, Recreate]}
    newVersion:
      title: How the new version behaves
      default: ready
      values: {ready: {}, never-ready: {"nginx:1.27": {readyAfter: 1h}}}
  cluster:
    nodes: 3
    images: ${newVersion}
  until: 3m
  traffic:
    - {name: users, to: web, at: 55s, until: 1m25s, rate: 10, answered: {min: 200}}
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          figure: rolling-update
          mark: old
          title: A Deployment
          say: >-
            A **Deployment** runs {replicas:#Pod} through a ReplicaSet. The ReplicaSet creates them from one
            version of a template, called a **revision**.
        - mark: surge
          title: The upper limit
          say: >-
            A **rolling update** replaces the Pods a few at a time. **maxSurge** allows {max_surge:#extra Pod} during
            the update.
          note: It is 25% of the replicas by default, rounded up.
        - mark: unavailable
          title: The lower limit
          say: >-
            **maxUnavailable** allows {max_unavailable:#Pod} to be missing, so {available_min} must stay **available**:
            ready to serve traffic.
          ask:
            question: You change the image. When is the first old Pod deleted?
            choices:
              - text: When a new Pod is ready
                say: That would be so if maxUnavailable were 0.
              - text: At once
                right: true
                say: More Pods are available than the limit requires.
    - at: 1m
      kubectl: set image deployment/web web=nginx:1.27
      stops:
        - see: created replicaset
          mark: new
          title: A new revision
          say: >-
            The Deployment controller creates a ReplicaSet for the new image. It sets its replicas to {new_replicas},
            because maxSurge allows no more.
        - see: replicaset.in-sync
          mark: old
          title: Scale down
          say: >-
            It scales the old ReplicaSet down to {old_replicas}, the limit of maxUnavailable. It counts the ReplicaSets'
            replicas, so it scales the new one up to {new_replicas} before any old Pod stops.
          note: >-
            The ReplicaSet controller then creates and deletes the Pods. Terminating Pods count towards neither limit.
        - see: deployment.rolling-update-waits
          after: 0s
          mark: now
          title: Both limits are reached
          say: >-
            There are {total_pods:#Pod}, and {available_pods} {available_pods:?is|are} available. The update has to wait.
          ask:
            question: What lets it continue?
            choices:
              - text: A new Pod becomes ready
                right: true
                say: If none ever does, the update stays here, and the old Pods keep serving.
              - text: An old Pod has terminated
                say: Terminating Pods count towards neither limit.
              - text: A timer expires
                say: The controller only compares the counts with the limits.
        - see: pod_ready pod
          title: A Pod is ready
          say: >-
            Pod {pod} passes its **readiness probe**, a check that it can serve requests. Now {available_pods:#Pod}
            {available_pods:?is|are} available, more than the limit requires.
        - see: deployment.rolling-update-waits
          after: 0s
          mark: controller
          title: The next step
          say: >-
            The controller sets the old ReplicaSet's replicas to {old_replicas}, and the new one's to {new_replicas}.
          ask:
            question: What happens to the old ReplicaSet in the end?
            choices:
              - text: It is deleted
                say: A Deployment keeps ten old ReplicaSets by default.
              - text: It takes over if Pods crash
                say: A Deployment never rolls back automatically.
              - text: It is kept without Pods
                right: true
                say: It still stores the previous Pod template.
        - see: scaled replicaset
          all: true
          within: 5s
          mark: history
          title: The steps repeat
          say: Each new Pod that becomes ready replaces an old one. Readiness sets the pace of the update.
        - see: deployment.complete
          after: 5s
          mark: history
          title: Complete
          say: >-
            Every Pod runs revision {new_revision}. There were never more than {total_highest:#Pod}, not counting
            terminating Pods, and never fewer than {available_lowest} available.
          note: Requests can still fail, because they reach a deleted Pod for a moment.
        - mark: old
          title: Rollback
          say: >-
            The old ReplicaSet is kept with {old_replicas:#replica}. `kubectl rollout undo` would scale it up again,
            within the same limits.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.availableReplicas: 8
      by: 1m
      say: all replicas of the old version are available
    - always:
        get: deployment/web
        where:
          status.availableReplicas: {atLeast: 6}
      from: 59s
      say: at least six replicas are available throughout the update
    - eventually:
        get: deployment/web
        where:
          status.availableReplicas: 6
      from: 1m
      say: two old Pods are deleted before any new one is ready (maxUnavailable)
    - eventually:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: false}
        count: 10
      from: 1m
      say: two extra Pods are created (maxSurge)
    - never:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: false}
        count: {min: 11}
      say: there are never more than ten Pods, not counting terminating ones
    - stays:
        get: pods
        selector: app=web
        where:
          spec.containers[web].image: nginx:1.27
          status.conditions[Ready].status: "True"
        count: 8
      by: 2m30s
      say: all eight replicas run the new version
    - stays:
        get: deployment/web
        where:
          status.conditions[Progressing].reason: NewReplicaSetAvailable
          status.updatedReplicas: 8
      from: 1m1s
      by: 2m30s
      say: the Deployment reports that the rollout is complete
    - always:
        get: replicasets
        count: 2
      from: 1m5s
      say: the old ReplicaSet is kept with 0 replicas, so the update can be rolled back
