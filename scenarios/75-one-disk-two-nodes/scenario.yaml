apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: one-disk-two-nodes
spec:
  title: ReadWriteOnce means one node, not one Pod
  tags: [ReadWriteOnce, access modes, PersistentVolumeClaim, PVC, Multi-Attach, ContainerCreating]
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
    - at: 40s
      say: A second Pod on the same node uses the same PVC.
      ask:
        question: Does it start?
        choices:
          - text: Yes, Pods on a node can share it
            right: true
            say: The volume is attached to the node, and any Pod on that node can mount it.
          - text: No, only one Pod can use the volume
            say: That access mode is ReadWriteOncePod.
      kubectl: apply -f manifests/neighbour.yaml
    - at: 1m
      say: A third Pod uses the PVC from the other node.
      ask:
        question: Which status does `kubectl get pods` show for it?
        choices:
          - text: Running
            say: The volume is still attached to node-1.
          - text: ContainerCreating
            right: true
            say: The Pod is scheduled, and its kubelet waits for the volume to be attached.
      kubectl: apply -f manifests/stranger.yaml
    - at: 2m
      say: You delete the Pods on node-1, so the volume can be attached to node-2.
      kubectl: delete deployment first neighbour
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
