apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: data-that-must-outlive
spec:
  title: Delete a PVC without losing its data
  tags: [PersistentVolume, PersistentVolumeClaim, PVC, reclaim policy, Retain]
  question: |
    "The survey is over. Please delete the Deployment survey and its PersistentVolumeClaim (PVC), answers. We are
    legally required to keep the data for ten years, so the PersistentVolume must remain. The last time we did this, the
    volume was deleted a second later."
  cluster:
    nodes: 1
    addons: [network-disk]
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/survey
        count: 0
      say: The Deployment survey is deleted
    - now:
        get: pvc/answers
        count: 0
      say: The PVC answers is deleted
    - always:
        get: persistentvolumes
        where:
          anyOf:
            - status.phase: Bound
            - spec.persistentVolumeReclaimPolicy: Retain
          metadata.name: {matches: ^pvc-}
          metadata.deletionTimestamp: {exists: false}
      say: The PersistentVolume with the data is kept
      otherwise: the original volume was deleted, or released with the reclaim policy Delete
      points: 3
  hints:
    - Do not delete anything yet. One column of `kubectl get pv` shows what happens to a volume when its PVC is deleted.
    - The PersistentVolume inherited its reclaim policy from the StorageClass when it was provisioned. Now you have to
      change it on the volume.
    - Patch the volume's `spec.persistentVolumeReclaimPolicy` to Retain. Then delete the Deployment and the PVC.
  script:
    - "kubectl patch $(kubectl get pv -o name) -p 'spec: {persistentVolumeReclaimPolicy: Retain}'"
    - kubectl delete deployment/survey pvc/answers
  because: |
    With the reclaim policy Delete, the default for a StorageClass, deleting the PVC also deletes the volume and its
    data. With Retain, the volume becomes Released. It keeps its data and cannot be bound again until an administrator
    reclaims it.
  otherSolutions:
    - say: The PVC is deleted first, while it is still protected by its Pod
      run:
        - kubectl delete pvc answers --wait=false
        - >-
          kubectl patch $(kubectl get pv -o name) -p 'spec: {persistentVolumeReclaimPolicy: Retain}' && kubectl delete
          deployment survey
    - say: The volume's manifest is replaced
      run: >-
        kubectl get $(kubectl get pv -o name) -o yaml | sed 's/Policy: Delete/Policy: Retain/' | kubectl replace -f - &&
        kubectl delete -f start.yaml
  mistakes:
    - say: Both are deleted without changing the reclaim policy
      run: kubectl delete -f start.yaml
      misses: The PersistentVolume with
    - say: The StorageClass is changed, which only affects new volumes
      run: >-
        kubectl get storageclass network-disk -o yaml | sed 's/Policy: Delete/Policy: Retain/' | kubectl replace --force
        -f - && kubectl delete -f start.yaml
      misses: The PersistentVolume with
    - say: A different volume is retained
      run: >-
        echo '{apiVersion: v1, kind: PersistentVolume, metadata: {name: archive}, spec: {capacity: {storage: 1Gi},
        accessModes: [ReadWriteOnce], hostPath: {path: /archive}}}' | kubectl apply -f - && kubectl delete
        deployment/survey pvc/answers
      misses: The PersistentVolume with
