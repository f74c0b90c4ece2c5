apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: volume-that-is-still-taken
spec:
  title: The claim is back, and its volume will not have it
  question: |
    "Somebody deleted the claim of the photo album by accident. Luckily the volume photos was kept. I made the claim
    again, with the same name and all, and it stays Pending. We need those photos, not an empty disk. The volume must
    also survive the next accident."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
    - at: 10s
      kubectl: delete pvc photos
    - at: 20s
      kubectl:
        - apply -f start.yaml
        - apply -f album.yaml
  checkDurability: true
  expect:
    - now:
        get: persistentvolumes
        where:
          spec.hostPath.path: /data/photos
          status.phase: Bound
          spec.claimRef.name:
            get: deployment/album
            field: spec.template.spec.volumes[data].persistentVolumeClaim.claimName
          spec.persistentVolumeReclaimPolicy: Retain
      say: The claim has the volume with the photos, which is still kept if that happens again
    - now:
        get: deployment/album
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: {exists: true}
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: The album is available, and uses the claim
  hints:
    - "`kubectl get pv` says Released, not Available."
    - >-
      `kubectl get pv photos -o yaml`: the volume remembers its claim. Compare the uid there with that of the new claim.
    - Remove `spec.claimRef` from the volume, or only its uid.
  solution: "patch pv photos -p 'spec: {claimRef: null}'"
  because: |
    A claim of the same name is another claim, and might be a stranger's. So a retained volume stays reserved for the
    one that is gone. Without the uid it waits for any claim of that name; without claimRef, for any claim at all.
  otherSolutions:
    - say: Only the uid is removed, so that no other claim can get it
      run: kubectl patch pv photos --type=json -p '[{"op":"remove","path":"/spec/claimRef/uid"}]'
    - say: A new PersistentVolume for the same directory
      run: kubectl delete pv photos && kubectl apply -f start.yaml
  mistakes:
    - say: An empty volume
      run: >-
        echo '{apiVersion: v1, kind: PersistentVolume, metadata: {name: new}, spec: {storageClassName: manual, capacity:
        {storage: 5Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data/new}}}' | kubectl apply -f -
      misses: The claim has
    - say: The claim names the volume, which still says no
      run: "kubectl patch pvc photos -p 'spec: {volumeName: photos}'"
      misses: The claim has
