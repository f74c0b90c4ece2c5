apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: one-disk-two-nodes
spec:
  title: ReadWriteOnce means one node, not one Pod
  tags: [ReadWriteOnce, access modes, PersistentVolumeClaim, PVC, FailedAttachVolume, Multi-Attach, ContainerCreating]
  about: |
    Three Pods use the same PersistentVolumeClaim (PVC), whose access mode is ReadWriteOnce. Two of them are on node-1,
    and the third is on node-2.
  cluster:
    nodes: 2
    addons: [network-disk]
  until: 4m
  steps:
    - at: 0s
      kubectl: apply -f manifests/first.yaml
      stops:
        - see: pv.bound
          after: 0s
          mark: pvc/data
          figure: dependencies
          show: [volumes]
          title: A claim for a disk
          say: >-
            A **PersistentVolumeClaim** (PVC) is a request for storage. This one gets a network disk with the access
            mode **ReadWriteOnce**.
        - see: pod_ready pod
          after: 2s
          mark: attachment
          title: The disk is attached
          say: Before Pod {pod} can start, the disk is **attached** to its node, as if it were plugged in.
          ask:
            question: A second Pod on the same node uses the same PVC. Does it start?
            choices:
              - text: Yes, Pods on a node can share it
                right: true
                say: The volume is attached to the node, and any Pod on that node can mount it.
              - text: No, only one Pod can use the volume
                say: That access mode is ReadWriteOncePod.
    - at: 40s
      kubectl: apply -f manifests/neighbour.yaml
      stops:
        - see: pod_ready pod
          after: 2s
          mark: attachment
          title: Two Pods share it
          say: Pod {pod} runs too. ReadWriteOnce means one **node** at a time, and any number of Pods on that node.
          ask:
            question: A third Pod uses the PVC on node-2. Which status does `kubectl get pods` show for it?
            choices:
              - text: Running
                say: The volume is still attached to node-1.
              - text: ContainerCreating
                right: true
                say: The Pod is scheduled, and its kubelet waits for the volume to be attached.
    - at: 1m
      kubectl: apply -f manifests/stranger.yaml
      stops:
        - see: attach-detach.multi-attach pod
          after: 30s
          title: The other node must wait
          say: >-
            Pod {pod} is scheduled to {node}, but the disk is attached to {attached_to}. So the Pod stays in
            ContainerCreating.
          note: The scheduler does not check where a disk is attached. The Pod's events report "Waiting for detach".
    - at: 2m
      kubectl: delete deployment first neighbour
      stops:
        - see: gone pod
          all: true
          within: 2s
          after: 1s
          mark: node/node-1
          title: The first Pods are deleted
          say: No Pod on node-1 uses the disk any more. Only now can it be detached.
        - see: attach-detach.attached pod
          after: 0s
          mark: attachment
          title: The disk moves
          say: The attach/detach controller has detached the disk from node-1, and attached it to node-2.
        - see: pod_ready pod
          after: 1s
          title: The Pod starts
          say: >-
            Pod {pod} runs with the same data. Pods on several nodes at once would need storage that supports
            ReadWriteMany.
  expect:
    - eventually:
        get: pods
        where:
          status.phase: Running
        count: 2
      by: 59s
      say: two Pods on the same node share the volume
    - never:
        get: pods
        selector: app=stranger
        where:
          status.phase: Running
      by: 2m
      say: the Pod on the other node has to wait
    - inTheEnd:
        get: pods
        selector: app=stranger
        where:
          status.phase: Running
      say: it starts once the volume is detached from node-1
