apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: statefulset-identity
spec:
  title: StatefulSet identity and node failure
  tags: [StatefulSet, PersistentVolumeClaim, PVC, Terminating, force delete]
  about: |
    The Pods db-0 and db-1 each have a PersistentVolumeClaim (PVC). A deleted Pod is recreated with the same name and
    the same data. Then their node fails. A Deployment would create replacements on other nodes, but a StatefulSet
    waits, because the old Pods might still be writing.
  replayable: true
  replay:
    hostPathStorage: true
  seed: 1
  cluster:
    nodes: 3
    addons: [default-storageclass, storage-provisioner]
  until: 12m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/db.yaml
      stops:
        - see: pod_bound pod/db-0
          after: 0s
          figure: dependencies
          show: [volumes, statefulset/db]
          mark: names
          title: The first Pod
          say: >-
            A **StatefulSet** gives its Pods fixed names and creates them in order. db-1 is not created until db-0 is
            ready.
        - see: statefulset.in-sync
          after: 5s
          mark: pvc/data-db-*
          title: One volume for each Pod
          say: >-
            Each Pod has a separate **PersistentVolumeClaim** (PVC), a request for storage. Its data stays there when
            the Pod is deleted.
    - at: 2m
      kubectl: delete pod db-0
      stops:
        - see: deleted pod/db-0
          title: A Pod is deleted
          say: You delete db-0, which is Pod {pod}. The StatefulSet controller waits until it is completely gone.
        - see: pod_ready pod/db-0
          after: 1s
          title: The same identity
          say: >-
            The new Pod {pod} is also called db-0, and uses the same PVC. This is the **stable identity** of a
            StatefulSet.
    - at: 3m
      fault: {crash: node-2}
      stops:
        - see: fault
          after: 1m
          title: The node fails
          say: >-
            {target} is powered off, and its status becomes Unknown. Kubernetes waits five minutes before it **evicts**
            the Pods, that is, deletes them.
        - see: deleted pod
          all: true
          within: 2s
          after: 30s
          title: No replacements
          say: Pods {pods} have been evicted, and are Terminating. A Deployment would have replaced them at once.
          ask:
            question: Both Pods are Terminating, but no replacements are created. Why not?
            choices:
              - text: Their names are still in use
                right: true
                say: At most one db-0 may exist, and no kubelet has confirmed that the old one has stopped.
              - text: Their PVCs have been deleted
                say: The PVCs are kept when the Pods are deleted.
              - text: The other nodes have no capacity
                say: In that case there would be Pending Pods.
        - after: 20s
          mark: names
          title: At most one Pod
          say: >-
            The old Pods might still be running and writing. Two databases on one volume could corrupt it, so the
            controller waits.
          note: "`kubectl delete --force` removes a Pod from the API without waiting for its node."
          ask:
            question: What is the risk of --force if the node is running but unreachable?
            choices:
              - text: None, because it kills the container
                say: It only removes the Pod object from the API.
              - text: Two Pods write to the same volume
                right: true
                say: The Pod object is removed, but the old container keeps running.
              - text: The data on the volume is deleted
                say: The PVC and its data are kept.
    - at: 10m
      kubectl:
        - delete pod db-0 --force --grace-period=0
        - delete pod db-1 --force --grace-period=0
      stops:
        - see: gone pod/db-1
          mark: names
          title: Force deletion
          say: >-
            An administrator has checked that node-2 is really off, and deletes both Pods with `--force`. Their names
            are free again.
        - see: pod_ready pod
          all: true
          after: 2s
          title: Recovery
          say: The new Pods {pods} start in order on working nodes. They have the old names and the old PVCs.
  expect:
    - stays:
        get: persistentvolumeclaims
        where: {status.phase: Bound}
        count: 2
      by: 30s
      say: each Pod has a separate PVC and keeps it
    - always:
        get: pods
        selector: app=db
        count: {max: 2}
      say: there is never a second db-0 or db-1
    - eventually:
        get: pod/db-1
        where:
          metadata.deletionTimestamp: {exists: true}
      from: 3m
      by: 10m
      say: after five minutes, the Pods on the failed node are evicted
      timing:
        since: {get: node/node-2, where: {spec.taints: {some: {effect: NoExecute}}}}
        event: the NoExecute taint
    - never:
        get: statefulset/db
        where:
          status.readyReplicas: {atLeast: 1}
      from: 4m30s
      by: 10m
      say: they are not replaced, because no kubelet confirms that they have stopped
    - stays:
        get: statefulset/db
        where: {status.readyReplicas: 2}
      from: 10m
      by: 11m
      say: after the force deletion, both Pods are recreated on other nodes
