apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: disk-that-is-too-small
spec:
  title: A disk that may not grow
  question: |
    "The mailbox's disk is nearly full, and needs 5 GiB instead of 1. The vendor says that these disks grow while they
    are in use, but the cluster refuses my change. No mail may be lost, and the mailbox should stay up."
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
      say: The claim mail has 5 GiB
    - always:
        get: deployment/mailbox
        where:
          status.availableReplicas: 1
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: mail
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: The mailbox was available all the while, with its mail
  hints:
    - Raise `spec.resources.requests.storage` of the claim, and read the refusal.
    - "`kubectl get storageclass` has a column for it."
    - "Set `allowVolumeExpansion: true` in the class mail-disks, then change the claim again."
  solution:
    - "patch storageclass mail-disks -p 'allowVolumeExpansion: true'"
    - "patch pvc mail -p 'spec: {resources: {requests: {storage: 5Gi}}}'"
  because: |
    A disk grows when its claim asks for more and its class allows that. The driver enlarges it, and writes the new size
    into the volume and the claim's status. It cannot shrink again.
  otherSolutions:
    - say: More, in another unit
      run:
        - "kubectl patch storageclass mail-disks -p 'allowVolumeExpansion: true'"
        - "kubectl patch pvc mail -p 'spec: {resources: {requests: {storage: 6G}}}'"
    - say: The manifest is changed
      run:
        - "kubectl patch storageclass mail-disks -p 'allowVolumeExpansion: true'"
        - sed s/1Gi/5120Mi/ start.yaml | kubectl apply -f -
  mistakes:
    - say: Only the number in the volume
      run: "kubectl patch $(kubectl get pv -o name) -p 'spec: {capacity: {storage: 5Gi}}'"
      misses: The claim
    - say: A new, empty claim
      run: kubectl delete deployment/mailbox pvc/mail && sed s/1Gi/5Gi/ start.yaml | kubectl apply -f -
      misses: The mailbox
