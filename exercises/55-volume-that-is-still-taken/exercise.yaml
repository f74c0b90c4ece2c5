apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: volume-that-is-still-taken
spec:
  title: A recreated PVC does not bind to its old volume
  tags: [PersistentVolume, PersistentVolumeClaim, PVC, Released, claimRef]
  question: |
    "We accidentally deleted the PersistentVolumeClaim (PVC) of the photo album. Fortunately, the PersistentVolume
    photos was retained. I recreated the PVC with the same name and spec, but it stays Pending. The album needs the
    existing photos, not an empty volume. The volume must also survive if this happens again."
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
      say: The PVC is bound to the volume with the photos, which is still protected from deletion
      otherwise: the album has no bound volume with the path /data/photos and the reclaim policy Retain
    - now:
        get: deployment/album
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: {exists: true}
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: The album is available and uses the PVC
  hints:
    - "`kubectl get pv` shows the volume as Released, not Available."
    - In `kubectl get pv photos -o yaml`, the volume still references a PVC. Compare that uid with the uid of the new
      PVC.
    - Remove `spec.claimRef` from the volume, or only its uid.
  solution: "patch pv photos -p 'spec: {claimRef: null}'"
  because: |
    A new PVC with the same name is a different object with a different UID, and could belong to another user. To
    protect the data, a retained volume keeps its claimRef to the deleted PVC. Without the uid, the volume can bind to a
    PVC of that name. Without claimRef, it can bind to any matching PVC.
  otherSolutions:
    - say: Only the uid is removed, so that no other PVC can bind the volume
      run: kubectl patch pv photos --type=json -p '[{"op":"remove","path":"/spec/claimRef/uid"}]'
    - say: A new PersistentVolume for the same directory
      run: kubectl delete pv photos && kubectl apply -f start.yaml
  mistakes:
    - say: An empty volume
      run: >-
        echo '{apiVersion: v1, kind: PersistentVolume, metadata: {name: new}, spec: {storageClassName: manual, capacity:
        {storage: 5Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data/new}}}' | kubectl apply -f -
      misses: The PVC is bound
    - say: The PVC names the volume, which is still Released
      run: "kubectl patch pvc photos -p 'spec: {volumeName: photos}'"
      misses: The PVC is bound
