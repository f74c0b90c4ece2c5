default-class-hides-static-volume:
  thread: https://github.com/kubernetes-sigs/kind/issues/3615
  question: Why does my PVC not bind to the Available PV that I created for it?
  answer: The PVC got the default StorageClass, and the PV has none. Set storageClassName to "" in the PVC.
  steps:
    - StorageClass/standard:
        metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
        top: {provisioner: rancher.io/local-path, volumeBindingMode: WaitForFirstConsumer}
    - PersistentVolume/disk: {}
    - 2
    - PersistentVolumeClaim/data: {}
    - 20
  why: pvc/data
  rules: [{pvc.wait-for-first-consumer: {storage_class: standard}}]
  mentions: [PersistentVolume disk]

small-claim-took-large-volume:
  thread: https://github.com/IBM/core-dump-handler/issues/78
  question: Why is one PVC Pending although one PV is Available?
  answer: The small PVC bound the large PV, and the remaining PV is too small. Reserve PVs with claimRef.
  steps:
    - PersistentVolume/large: {storageClassName: host, capacity: {storage: 10Gi}}
    - PersistentVolumeClaim/logs: {storageClassName: host}
    - 5
    - PersistentVolume/small: {storageClassName: host}
    - PersistentVolumeClaim/dumps: {storageClassName: host, resources: {requests: {storage: 10Gi}}}
    - 20
  why: pvc/dumps
  rules: [{pvc.class-not-found: {storage_class: host}}]
  mentions: [10Gi, default/logs]

released-volume:
  thread: https://github.com/kubernetes-csi/csi-driver-smb/issues/821
  question: Why can my new PVC not use the retained PV?
  answer: The PV is Released, and its claimRef still has the UID of the deleted PVC. Remove that.
  steps:
    - PersistentVolume/disk: {}
    - PersistentVolumeClaim/data: {}
    - 5
    - delete pvc data
    - 5
    - PersistentVolumeClaim/data: {volumeName: disk}
    - 20
  why: pvc/data
  rules: [{pvc.named-volume-taken: {volume: disk}}, pv.retain]

named-volume-of-another-class:
  thread: https://github.com/kubernetes/website/pull/48200
  question: Why is a PVC Pending although it names its PV?
  answer: The storageClassName of both must still be equal.
  steps:
    - PersistentVolume/disk: {storageClassName: manual}
    - PersistentVolumeClaim/data: {volumeName: disk, storageClassName: standard}
    - 20
  why: pvc/data
  rules: [{pvc.named-volume-mismatch: {problem: storageClassName does not match}}]
  mentions: [manual, standard]

volume-node-affinity:
  thread: https://github.com/kubernetes/kubernetes/issues/81020
  question: What is a "volume node affinity conflict"?
  answer: The PV is only usable on one node, and the Pod's nodeSelector selects another.
  nodes: 2
  steps:
    - PersistentVolume/disk:
        nodeAffinity:
          required:
            nodeSelectorTerms: [matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-1]}]]
    - PersistentVolumeClaim/data: {}
    - 5
    - Pod/web:
        pod:
          nodeSelector: {kubernetes.io/hostname: node-2}
          volumes: &data [{name: data, persistentVolumeClaim: {claimName: data}}]
        container: &mount {volumeMounts: [{name: data, mountPath: /data}]}
    - 5
  why: pod/web
  rules: [{scheduler.volume: {count: 1}}]
  mentions: [hostname=node-1, hostname=node-2]

multi-attach-rollout:
  thread: https://github.com/digitalocean/csi-digitalocean/issues/375
  question: Why does every update of my Deployment hang with a Multi-Attach error?
  answer: The old Pod keeps the ReadWriteOnce volume on its node until the new Pod is ready. Use the Recreate strategy.
  nodes: 2
  steps:
    - addon: network-disk
    - PersistentVolumeClaim/data: {storageClassName: network-disk}
    - Deployment/web: {pod: {volumes: *data}, container: *mount}
    - 40
    - set env deploy/web VERSION=2
    - 30
  why: deploy/web
  rules: [deployment.rolling-update-waits, attach-detach.multi-attach]
  mentions: [Recreate]

volume-of-deleted-stateful-set:
  thread: https://github.com/kubernetes/kubernetes/issues/78106
  question: Why is the PV stuck in Terminating after I deleted the StatefulSet?
  answer: A StatefulSet leaves its PVCs behind, and a bound PV is protected. Delete the PVC.
  steps:
    - PersistentVolume/disk: {}
    - StatefulSet/db:
        container: *mount
        volumeClaimTemplates:
          - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
    - 20
    - delete sts db
    - delete pv disk
    - 20
  why: pv/disk
  rules: [pv-protection.in-use]
  mentions: [data-db-0]

claim-of-completed-job:
  thread: https://github.com/rook/rook/issues/2746
  question: Why is the PVC stuck in Terminating although the Job has finished?
  answer: The completed Pod still refers to it. Delete the Job or the Pod.
  steps:
    - PersistentVolume/disk: {}
    - PersistentVolumeClaim/data: {}
    - Job/load: {pod: {volumes: *data}, container: {<<: *mount, command: ["true"]}}
    - 30
    - delete pvc data
    - 5
  why: pvc/data
  rules: [pvc-protection.in-use]
  mentions: [Pod load-]

finalizer-of-removed-operator:
  thread: https://github.com/arangodb/kube-arangodb/issues/157
  question: Why is an unused PVC stuck in Terminating?
  answer: It has the finalizer of an operator that no longer handles it.
  steps:
    - PersistentVolume/disk: {}
    - PersistentVolumeClaim/data: {metadata: {finalizers: [example.com/member-exists]}}
    - 5
    - delete pvc data
    - 20
  why: pvc/data
  rules: [{deletion.awaits-finalizers: {finalizers: [example.com/member-exists]}}]

force-delete-keeps-finalizers:
  thread: https://github.com/kubernetes/kubernetes/issues/77258
  question: Why does even a forced delete not remove the PV?
  answer: Forcing does not skip finalizers. The attacher's finalizer must be removed.
  steps:
    - PersistentVolume/disk: {metadata: {finalizers: [external-attacher/example-com]}}
    - 5
    - delete pv disk --force --grace-period=0
    - 20
  why: pv/disk
  rules: [{deletion.awaits-finalizers: {finalizers: [external-attacher/example-com]}}]
