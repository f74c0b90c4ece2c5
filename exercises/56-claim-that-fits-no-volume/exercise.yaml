apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: claim-that-fits-no-volume
spec:
  title: Two free volumes, and a claim that takes neither
  question: |
    "The administrators have made two volumes for us, and both are Available. Still the claim of the library is Pending.
    It is a single Pod with 4 GiB of books. The volumes describe real disks, so leave them as they are. The claim is in
    claim.yaml."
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
      say: The library is available, on the volume that has room for its books
    - always:
        get: persistentvolumes
        where:
          spec.storageClassName: manual
          spec.persistentVolumeReclaimPolicy: Retain
          anyOf:
            - spec.capacity.storage: 1Gi
              spec.accessModes: [ReadWriteMany]
            - spec.capacity.storage: 10Gi
              spec.accessModes: [ReadWriteOnce]
        count: 2
      say: The volumes promise what they did before
  hints:
    - A volume must fit a claim in class, size and access modes. Compare claim.yaml with `kubectl get pv`.
    - ReadWriteMany means many nodes at once. Does one Pod need that?
    - The access modes of a claim cannot be changed. Delete it, and make it again with ReadWriteOnce.
  script: sed s/ReadWriteMany/ReadWriteOnce/ claim.yaml | kubectl replace --force -f -
  because: |
    A claim gets the smallest volume that offers all that it asks for, and gets the whole of it. Access modes only
    describe a disk: writing ReadWriteMany on one does not make it a network file system.
  otherSolutions:
    - say: A claim for all that the volume has
      run: kubectl delete pvc books && sed 's/Many/Once/; s/4Gi/10Gi/' claim.yaml | kubectl apply -f -
    - say: A second claim
      run: >-
        sed 's/Many/Once/; s/books/shelf/' claim.yaml | kubectl apply -f - && kubectl patch deployment/library -p 'spec:
        {template: {spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: shelf}}]}}}'
  mistakes:
    - say: The volume is said to be what it is not
      run: "kubectl patch pv large -p 'spec: {accessModes: [ReadWriteMany]}'"
      misses: The volumes
    - say: A claim that is too small for the books
      run: kubectl delete pvc books && sed s/4Gi/1Gi/ claim.yaml | kubectl apply -f -
      misses: The library
