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
  replayable: true
  replay:
    hostPathStorage: true
    skipCommands:
      exec deployment/office -- ls /data/lease.pdf: >-
        minikube names a volume's directory after its PVC, so the new volume has the old files
  cluster:
    nodes: 1
    addons: [network-disk]
  until: 2m
  steps:
    - at: 0s
      kubectl:
        - apply -f manifests/class.yaml
        - apply -f manifests/claims.yaml
      stops:
        - see: deployment.complete
          after: 2s
          mark: pvc/*
          figure: dependencies
          show: [volumes]
          title: Two claims
          say: >-
            A **PersistentVolumeClaim** (PVC) is a request for storage. Each of these two is bound to a volume that was
            created for it.
        - after: 2s
          mark: pv/*
          title: Two volumes
          say: >-
            A **PersistentVolume** (PV) stands for the disk itself. Its **reclaim policy** says what happens to it when
            its PVC is deleted.
          note: A new PV copies the policy from its StorageClass, the template for such volumes.
    - at: 20s
      kubectl: exec deployment/office -- touch /data/lease.pdf
      stops:
        - see: command
          after: 1s
          mark: files
          title: Important data
          say: The Pod saves a file on the disk of the PVC contracts. Next, you delete the Pod and both PVCs.
          ask:
            question: What happens to the volume of the PVC cache?
            choices:
              - text: It is deleted with its data
                right: true
                say: The default reclaim policy of a StorageClass is Delete.
              - text: It is kept for a later claim
                say: A volume is only kept if its reclaim policy is Retain.
    - at: 30s
      kubectl: delete -f manifests/claims.yaml
      stops:
        - see: command
          after: 10s
          mark: pv/*
          title: Delete or Retain
          say: >-
            The volume with the policy Delete is gone, with its data. The one with Retain is **Released**: it has no
            PVC, but it keeps the file.
          note: The deletion was a mistake, so you create both PVCs again.
          ask:
            question: Is the PVC contracts bound to its old volume again?
            choices:
              - text: Yes, because it has the same name
                say: The PV references its claim by UID, and the new PVC has a different UID.
              - text: No, it gets a new, empty volume
                right: true
                say: A Released PV is not bound to any new claim.
    - at: 55s
      kubectl: get pv -o custom-columns=CLAIM:.spec.claimRef.name,STATUS:.status.phase
      stops: []
    - at: 1m
      kubectl: apply -f manifests/claims.yaml
      stops:
        - see: deployment.complete
          after: 2s
          mark: pv/*
          title: Three volumes
          say: >-
            Both new PVCs get new, empty volumes. The Released volume still refers to the old PVC, although the new one
            has the same name.
    - at: 1m30s
      kubectl: get pv -o custom-columns=CLAIM:.spec.claimRef.name,STATUS:.status.phase
      stops: []
    - at: 1m40s
      kubectl: exec deployment/office -- ls /data/lease.pdf
      refused: exit code
      stops:
        - see: command
          after: 1s
          mark: files
          output: true
          title: The file is not there
          say: >-
            The new Pod does not find the file. It is safe on the Released volume, but an administrator must make that
            volume available again.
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
