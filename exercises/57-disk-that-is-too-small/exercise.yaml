apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: disk-that-is-too-small
spec:
  title: A PVC cannot be resized
  tags: [PersistentVolumeClaim, PVC, StorageClass, allowVolumeExpansion]
  question: |
    "The mailbox's volume is nearly full and needs to grow from 1 GiB to 5 GiB. The vendor says that these disks can be
    expanded while in use, but the API server rejects my change to the PersistentVolumeClaim (PVC). No mail may be lost,
    and the mailbox must stay available."
  cluster:
    nodes: 1
    addons: [network-disk]
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: pvc/mail
        where:
          status.capacity.storage: {atLeast: 5Gi}
          spec.resources.requests.storage: {atLeast: 5Gi}
      say: The PVC mail has a capacity of at least 5 GiB
    - always:
        get: deployment/mailbox
        where:
          status.availableReplicas: 1
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: mail
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: The mailbox stayed available throughout, with its data
    - unchanged:
        get: pvc/mail
        only: spec.volumeName
        throughout: true
      say: The PVC with the mail was never deleted
  hints:
    - Increase `spec.resources.requests.storage` in the PVC, and read the error.
    - "`kubectl get storageclass` shows whether each class allows volume expansion."
    - "Set `allowVolumeExpansion: true` in the StorageClass mail-disks, then edit the PVC again."
  solution:
    - "patch storageclass mail-disks -p 'allowVolumeExpansion: true'"
    - "patch pvc mail -p 'spec: {resources: {requests: {storage: 5Gi}}}'"
  because: |
    To expand a volume, request more storage in its PVC. The StorageClass must allow this. The CSI driver resizes the
    disk, and the new capacity appears in the PersistentVolume and in the PVC's status. Volumes cannot be shrunk.
  otherSolutions:
    - say: A larger size in a different unit
      run:
        - "kubectl patch storageclass mail-disks -p 'allowVolumeExpansion: true'"
        - "kubectl patch pvc mail -p 'spec: {resources: {requests: {storage: 6G}}}'"
    - say: The manifest is changed
      run:
        - "kubectl patch storageclass mail-disks -p 'allowVolumeExpansion: true'"
        - sed s/1Gi/5120Mi/ start.yaml | kubectl apply -f -
  mistakes:
    - say: Only the capacity field of the PersistentVolume is changed
      run: "kubectl patch $(kubectl get pv -o name) -p 'spec: {capacity: {storage: 5Gi}}'"
      misses: The PVC mail
    - say: A new, empty PVC
      run: kubectl delete deployment/mailbox pvc/mail && sed s/1Gi/5Gi/ start.yaml | kubectl apply -f -
      misses: The mailbox
