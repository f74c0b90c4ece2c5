apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: etcd-restore
spec:
  title: "Restoring an etcd snapshot: stale caches"
  tags: [etcd, snapshot, backup, restore, resourceVersion, watch]
  about: |
    Restoring etcd from a snapshot discards all later writes and sets its revision counter back. But every component has
    a cache, and its watch waits for changes after a revision that the restored etcd has not reached yet.
  seed: 1
  parameters:
    restoreAt: {title: When the second restore begins, default: 2m, min: 2m, max: 10m}
  cluster:
    nodes: 3
    etcdMembers: 3
  until: 3m
  steps:
    - at: 0s
      open: etcd
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 1s
          figure: list-and-watch
          mark: cache
          title: A cache
          say: >-
            The API server stores Pods {stored_pods} in **etcd**, the cluster's database. Every component keeps a copy
            in its **cache**, such as the controller manager, which runs the controllers.
        - mark: watch
          title: A watch
          say: >-
            etcd numbers every write, and Kubernetes calls that number the **resourceVersion**. A **watch** sends the
            cache every change with a higher number than its own.
    - at: 30s
      etcd: save
      stops:
        - see: etcd_saved
          show: [snapshot]
          mark: history
          title: A snapshot
          say: A backup saves a **snapshot** of etcd, with all objects at resourceVersion {revision}.
    - at: 1m
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          after: 1s
          mark: cache
          title: Later changes
          say: >-
            After the backup, you deploy a shop. Its Pods are stored and cached, and the resourceVersion rises to
            {cache_version}.
          ask:
            question: >-
              etcd is about to be restored from the snapshot, which has no shop. What happens to the shop's containers?
            choices:
              - text: They keep running
                right: true
                say: A restore sends no watch events, so the nodes see no change.
              - text: They are stopped
                say: The nodes would have to receive a watch event for the deletion.
    - at: 1m30s
      etcd: restore
      stops:
        - see: etcd_restored
          mark: server
          title: The restore
          say: >-
            etcd loses its data, and an administrator restores the snapshot. Pods {stale_pods} no longer exist, and the
            resourceVersion goes back to {stored_version}.
    - at: 1m35s
      kubectl: scale deployment/shop --replicas=3
      refused: not found
      stops: []
    - at: 1m36s
      packet: {from: node-1, to: shop, times: 10, answered: 10}
      stops:
        - mark: cache
          title: A stale cache
          say: >-
            A restore sends no watch events, so the cache still has Pods {stale_pods}: it is **stale**. The nodes'
            caches are stale too, so the containers keep running.
    - at: 1m40s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: command
          after: 10s
          mark: history
          title: Changes are missed
          say: >-
            You scale a Deployment, but no Pod is created. The write's number is lower than the caches', so no watch
            sends it.
          ask:
            question: No controller reacts. What would fix that?
            choices:
              - text: Running the command again
                say: The change is already stored.
              - text: Making every cache read all objects again
                right: true
                say: Their watches wait for numbers that etcd has not reached again.
              - text: Restarting the web server Pods
                say: The problem is in the caches of the control plane.
    - at: ${restoreAt}
      fault:
        stop: controller-manager
      stops:
        - see: fault
          after: 0s
          mark: cache
          title: A second attempt
          say: >-
            The administrator starts over, and first stops the controller manager, so that it cannot act on its stale
            cache.
    - after: 1s
      etcd: restore --bump-revision
      stops:
        - see: etcd_restored
          after: 5s
          mark: history
          title: A higher resourceVersion
          say: >-
            This restore **bumps** the resourceVersion above every earlier one, and marks older ones as expired. Every
            watch fails, so every component reads all objects again.
          note: The nodes find that the shop's Pods are missing, and stop their containers.
    - after: 9s
      fault:
        restart: controller-manager
      stops:
        - see: list pod
          where: {by: controller-manager}
          mark: cache
          title: A fresh cache
          say: The controller manager restarts, and **lists** the Pods. Its cache matches etcd again.
    - after: 20s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: deployment.complete
          after: 1s
          mark: cache
          title: Recovery
          say: >-
            You scale again, and the controllers create the Pods. After a restore, every cache must be filled again:
            bump the resourceVersion, or restart all components.
  expect:
    - always:
        get: deployment/shop
      from: 1m1s
      by: 1m59s
      say: the API server's cache still has a Deployment that is no longer in etcd
    - always:
        get: deployment/web
        where:
          status.replicas: 3
      from: 10s
      by: 2m29s
      say: the controllers miss the change to five replicas
    - stays:
        get: pods
        selector: app=shop
        count: 0
      from: 2m
      by: 2m10s
      say: the shop's Pods disappear after the second restore
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 5
      from: 2m30s
      by: 2m35s
      say: the controllers receive watch events again
