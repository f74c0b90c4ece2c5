apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: data-that-must-outlive
spec:
  title: The project ends, and its data must not
  question: |
    "The survey is over: please remove its Deployment and its claim. The law wants the answers kept for ten years,
    though, so their volume has to stay. Last time somebody did this, the disk was gone a second later."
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
      say: The Deployment survey is gone
    - now:
        get: pvc/answers
        count: 0
      say: The claim answers is gone
    - always:
        get: persistentvolumes
        where:
          anyOf:
            - status.phase: Bound
            - spec.persistentVolumeReclaimPolicy: Retain
          metadata.name: {matches: ^pvc-}
          metadata.deletionTimestamp: {exists: false}
      say: The volume with the answers is kept
      points: 3
  hints:
    - Delete nothing yet. `kubectl get pv` has a column that says what becomes of a volume without its claim.
    - The volume got that policy from its StorageClass when it was made. Now it is a field of the volume.
    - Patch `spec.persistentVolumeReclaimPolicy` of the volume to Retain. Then delete the Deployment and the claim.
  script:
    - "kubectl patch $(kubectl get pv -o name) -p 'spec: {persistentVolumeReclaimPolicy: Retain}'"
    - kubectl delete deployment/survey pvc/answers
  because: |
    With the policy Delete, which is the default of a StorageClass, the disk goes with its claim. With Retain the volume
    becomes Released: it keeps its data, and no other claim gets it until an administrator says so.
  otherSolutions:
    - say: The claim is deleted first, while its Pod still protects it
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
    - say: Both are just deleted
      run: kubectl delete -f start.yaml
      misses: The volume
    - say: The class is changed, which is for new volumes
      run: >-
        kubectl get storageclass network-disk -o yaml | sed 's/Policy: Delete/Policy: Retain/' | kubectl replace --force
        -f - && kubectl delete -f start.yaml
      misses: The volume
    - say: Another volume is kept
      run: >-
        echo '{apiVersion: v1, kind: PersistentVolume, metadata: {name: archive}, spec: {capacity: {storage: 1Gi},
        accessModes: [ReadWriteOnce], hostPath: {path: /archive}}}' | kubectl apply -f - && kubectl delete
        deployment/survey pvc/answers
      misses: The volume
