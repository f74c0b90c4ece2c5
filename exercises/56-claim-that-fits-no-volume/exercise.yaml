apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: claim-that-fits-no-volume
spec:
  title: A PVC is Pending although volumes are Available
  tags: [PersistentVolume, PersistentVolumeClaim, PVC, access modes, ReadWriteOnce]
  question: |
    "The administrators created two PersistentVolumes for us, and both are Available, but the library's
    PersistentVolumeClaim (PVC) stays Pending. The library is a single Pod that needs 4 GiB. The volumes describe real
    disks, so do not change them. The PVC's manifest is claim.yaml."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  gives:
    claim.yaml: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: books
      spec:
        storageClassName: manual
        accessModes: [ReadWriteMany]
        resources:
          requests: {storage: 4Gi}
  checkDurability: true
  expect:
    - now:
        get: deployment/library
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: {get: pv/large, field: spec.claimRef.name}
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: The library is available, on the volume that is large enough
    - unchanged:
        get: persistentvolumes
        throughout: true
      say: The volumes are unchanged
  hints:
    - A volume must match a PVC's storage class, size and access modes. Compare claim.yaml with `kubectl get pv`.
    - ReadWriteMany lets several nodes mount a volume at the same time. Does a single Pod need that?
    - The access modes of a PVC are immutable. Delete the PVC and recreate it with ReadWriteOnce.
  script: sed s/ReadWriteMany/ReadWriteOnce/ claim.yaml | kubectl replace --force -f -
  because: |
    A PVC binds to the smallest volume that meets all of its requirements, and gets that whole volume. Access modes only
    describe what the storage supports: adding ReadWriteMany to a PersistentVolume does not turn a disk into a network
    filesystem.
  otherSolutions:
    - say: A PVC for the volume's full capacity
      run: kubectl delete pvc books && sed 's/Many/Once/; s/4Gi/10Gi/' claim.yaml | kubectl apply -f -
    - say: A second PVC
      run: >-
        sed 's/Many/Once/; s/books/shelf/' claim.yaml | kubectl apply -f - && kubectl patch deployment/library -p 'spec:
        {template: {spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: shelf}}]}}}'
  mistakes:
    - say: The volume is given an access mode that its disk does not support
      run: "kubectl patch pv large -p 'spec: {accessModes: [ReadWriteMany]}'"
      misses: The volumes
    - say: A PVC that is too small
      run: kubectl delete pvc books && sed s/4Gi/1Gi/ claim.yaml | kubectl apply -f -
      misses: The library
