apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: reclaim-policy
spec:
  title: "PersistentVolume reclaim policy: Delete or Retain"
  tags: [PersistentVolume, PersistentVolumeClaim, PVC, StorageClass, reclaimPolicy, Released]
  about: |
    Two PersistentVolumeClaims (PVCs) each get a PersistentVolume (PV), from two StorageClasses that differ only in
    their reclaim policy. Then both PVCs are deleted and recreated.
  cluster:
    nodes: 1
    addons: [network-disk]
  until: 2m
  steps:
    - at: 0s
      say: The PVC contracts uses a StorageClass with the Retain policy. The PVC cache uses the default policy.
      kubectl:
        - apply -f manifests/class.yaml
        - apply -f manifests/claims.yaml
    - at: 20s
      kubectl: exec deployment/office -- touch /data/lease.pdf
    - at: 30s
      say: You delete the Deployment and both PVCs.
      ask:
        question: What happens to the volume of the PVC cache?
        choices:
          - text: It is deleted with its data
            right: true
            say: The default reclaim policy of a StorageClass is Delete.
          - text: It is kept for a later claim
            say: A volume is only kept if its reclaim policy is Retain.
      kubectl: delete -f manifests/claims.yaml
    - at: 55s
      kubectl: get pv -o custom-columns=CLAIM:.spec.claimRef.name,STATUS:.status.phase
    - at: 1m
      say: The deletion was a mistake, so you recreate both PVCs.
      ask:
        question: Is the PVC contracts bound to its old volume again?
        choices:
          - text: Yes, because it has the same name
            say: The PV references its claim by UID, and the new PVC has a different UID.
          - text: No, it gets a new, empty volume
            right: true
            say: A Released PV is not bound to any new claim.
      kubectl: apply -f manifests/claims.yaml
    - at: 1m30s
      kubectl: get pv -o custom-columns=CLAIM:.spec.claimRef.name,STATUS:.status.phase
    - at: 1m40s
      kubectl: exec deployment/office -- ls /data/lease.pdf
      refused: exit code
  expect:
    - eventually:
        get: persistentvolumes
        count: 1
      from: 31s
      by: 59s
      say: one PV is deleted together with its PVC
    - inTheEnd:
        get: persistentvolumes
        where:
          status.phase: Released
          spec.claimRef.name: contracts
      say: the other PV stays Released
    - inTheEnd:
        get: persistentvolumes
        where:
          status.phase: Bound
        count: 2
      say: both new PVCs are bound to new PVs
