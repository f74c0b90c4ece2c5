no-rebalancing:
  thread: https://github.com/kubernetes/kubernetes/issues/78091
  question: Why are all replicas still on one node after I labelled a second one?
  answer: The scheduler places a Pod once and never moves it. Restart the Pods, or use the descheduler.
  nodes: 2
  steps:
    - label node node-1 pool=a
    - Deployment/web: {replicas: 3, pod: {nodeSelector: {pool: a}}}
    - 10
    - label node node-2 pool=a
    - 60
  why: deploy/web
  rules: [deployment.complete]
  mentions: [are on node-1, never moves]

returned-node-stays-empty:
  thread: https://github.com/kubernetes/kubernetes/issues/55713
  question: Why does the node get none of its Pods back after it has returned?
  answer: Running Pods are never rebalanced. Only new Pods can be placed on the node.
  nodes: 2
  steps:
    - Deployment/web: {replicas: 2}
    - 10
    - drain node-2
    - 10
    - uncordon node-2
    - 60
  why: node/node-2
  mentions: [uncordoned, never moves]

stateful-set-partition:
  thread: https://github.com/kubernetes/kubernetes/issues/70442
  question: Why does my Pod come back with the old template after I deleted it?
  answer: Its ordinal is below the partition, so it is not updated. Remove the partition.
  steps:
    - StatefulSet/db: {replicas: 2, updateStrategy: {rollingUpdate: {partition: 1}}}
    - 15
    - set env sts/db V=2
    - 15
    - delete pod db-0
    - 15
  why: pod/db-0
  rules: [{statefulset.partition: {partition: 1}}]

stateful-set-scale-down-blocked:
  thread: https://github.com/kubernetes/kubernetes/issues/36333
  question: Why does the StatefulSet not scale down?
  answer: With OrderedReady, it does not delete a Pod while an earlier Pod is unhealthy.
  steps:
    - StatefulSet/db: {replicas: 3}
    - 20
    - set image pod/db-0 main=nginx:no-such-tag
    - 20
    - scale sts db --replicas=1
    - 30
  why: sts/db
  rules: [{statefulset.ordered-ready: {pod: db-0, existing: 3, replicas: 1}}]
  mentions: [failed to pull]

claim-stays-after-scale-down:
  thread: https://github.com/kubernetes/kubernetes/issues/55045
  question: Why does the PVC still exist after I scaled the StatefulSet down?
  answer: A StatefulSet keeps its PVCs by default. Set persistentVolumeClaimRetentionPolicy, or delete the PVC.
  steps:
    - PersistentVolume/disk: {}
    - StatefulSet/db:
        volumeClaimTemplates:
          - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
    - 20
    - scale sts db --replicas=0
    - 20
  why: pvc/data-db-0
  mentions: [No Pod uses PVC data-db-0, persistentVolumeClaimRetentionPolicy]

pdb-does-not-stop-delete:
  thread: https://github.com/apecloud/kubeblocks/pull/7802
  question: Why was my Pod deleted although its PDB allows no disruption?
  answer: A PDB only limits the Eviction API, as used by drain. A direct deletion ignores it.
  steps:
    - Deployment/web: {}
    - create pdb web --selector app=web --min-available 1
    - 20
    - delete pod -l app=web
    - 20
  why: pod/web-*
  mentions: [PodDisruptionBudget web, only limits evictions]

node-name-and-first-consumer:
  thread: https://github.com/openebs/openebs/issues/2915
  question: Why does the PVC wait for its first consumer although my Pod exists?
  answer: The Pod sets nodeName, which bypasses the scheduler, and only the scheduler triggers the binding.
  steps:
    - StorageClass/local: {top: {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}}
    - PersistentVolume/disk: {storageClassName: local}
    - PersistentVolumeClaim/data: {storageClassName: local}
    - Pod/db:
        pod: {nodeName: node-1, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
        container: {volumeMounts: [{name: data, mountPath: /data}]}
    - 30
  why: pvc/data
  rules: [pvc.wait-for-first-consumer]
  mentions: [Pod db, nodeName is already set]

no-deadline-after-scaling:
  thread: https://github.com/kubernetes/kubernetes/issues/78678
  question: Why is progressDeadlineSeconds ignored when I scale up from 0 with a bad image?
  answer: The deadline only applies during a rollout. The rollout was complete at 0 replicas, and scaling is none.
  steps:
    - Deployment/web: {replicas: 0, progressDeadlineSeconds: 30, container: {image: "nginx:no-such-tag"}}
    - 5
    - scale deploy web --replicas=1
    - 90
  why: deploy/web
  rules: [kubelet.container.image-pull-back-off]
  mentions: [progressDeadlineSeconds does not apply]

no-automatic-rollback:
  thread: https://github.com/kubernetes/website/pull/1699
  question: Why is the Deployment not rolled back after it exceeded its progress deadline?
  answer: Kubernetes only reports the condition and keeps trying. Run kubectl rollout undo.
  steps:
    - Deployment/web: {progressDeadlineSeconds: 30}
    - 10
    - set image deploy/web main=nginx:no-such-tag
    - 90
  why: deploy/web
  rules: [deployment.rolling-update-waits, {deployment.progress.deadline-exceeded: {deadline_seconds: 30}}]

deleted-replica-set-comes-back:
  thread: https://github.com/kubernetes/kubernetes/issues/24332
  question: Why does the ReplicaSet come back when I delete it?
  answer: Its Deployment creates it again. Delete the Deployment.
  steps:
    - Deployment/web: {}
    - 10
    - delete rs -l app=web
    - 20
  why: rs/web-687bf59799
  mentions: [controlled by Deployment web]

hpa-counts-foreign-pods:
  thread: https://github.com/kubernetes/kubernetes/issues/120875
  question: Why is the HPA at maxReplicas although the metric is below its target?
  answer: The Deployment's selector also matches other Pods, and the HPA counts them all.
  steps:
    - addon: metrics-server
    - Deployment/web: {}
    - Pod/a: &other {metadata: {labels: {app: web}}}
    - Pod/b: *other
    - Pod/c: *other
    - Pod/d: *other
    - HorizontalPodAutoscaler/web:
        scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
        maxReplicas: 3
        metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 14Mi}}}]
    - 150
  why: hpa/web
  rules: [hpa.max-replicas]
  mentions: ["does not own: a, b, c"]
