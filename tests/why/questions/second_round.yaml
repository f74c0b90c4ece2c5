claim-without-selector:
  thread: https://github.com/kubernetes/kubernetes/issues/62058
  question: Why is my PVC Pending although its selector matches the labels of my PV?
  answer: A PVC without a selector may bind any PV, and took this one first. Reserve the PV with claimRef.
  steps:
    - PersistentVolumeClaim/other: {}
    - PersistentVolume/disk: {}
    - 20
    - PersistentVolumeClaim/data: {selector: {matchLabels: {app: disk}}}
    - 20
  why: pvc/data
  rules: [pvc.no-class]
  mentions: [default/other, claimRef]

claim-ref-without-namespace:
  thread: https://github.com/kubernetes/kubernetes/issues/99266
  question: Why does the PVC not bind to the PV that I reserved for it?
  answer: The PV's claimRef has no namespace, so it refers to another PVC. Set claimRef.namespace.
  steps:
    - PersistentVolume/disk: {claimRef: {name: data}}
    - PersistentVolumeClaim/data: {volumeName: disk}
    - 20
  why: pvc/data
  rules: [{pvc.named-volume-taken: {volume: disk}}]
  mentions: [claimRef without a namespace]

no-volume-for-first-consumer:
  thread: https://github.com/kubernetes/kubernetes/issues/108720
  question: Why does the scheduler not find my Available PV, while the PVC waits for its first consumer?
  answer: The PV does not match the PVC (here its StorageClass differs), and the class has no provisioner.
  steps:
    - StorageClass/local: {top: {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}}
    - PersistentVolume/disk: {storageClassName: manual}
    - PersistentVolumeClaim/data: {storageClassName: local}
    - Pod/db: {pod: &mount {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
    - 20
  why: pod/db
  rules: [scheduler.volume, {pvc.wait-for-scheduling: {storage_class: local}}]
  mentions: [storageClassName, manual]

affinity-to-a-full-node:
  thread: https://github.com/kubernetes/kubernetes/issues/107888
  question: Why is the Pod Pending although other nodes have room?
  answer: Its Pod affinity ties it to the node of another Pod, and that node is full.
  nodes: 3
  steps:
    - Pod/db: {pod: {nodeName: node-1}, container: {resources: {requests: {cpu: 2}}}}
    - 5
    - Pod/web:
        container: {resources: {requests: {cpu: 100m}}}
        pod:
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}
    - 10
  why: pod/web
  rules: [{scheduler.insufficient-resources: {node: node-1, count: 1}}]
  mentions: [app=db]

local-volume-of-replaced-node:
  thread: https://github.com/kubernetes/kubernetes/issues/119967
  question: Why is the Pod Pending after its node was replaced?
  answer: Its bound local PV has node affinity to the old node, which no longer exists. Delete the PVC and the Pod.
  nodes: 2
  steps:
    - PersistentVolume/disk:
        nodeAffinity:
          required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-2]}]}]}
    - PersistentVolumeClaim/data: {}
    - StatefulSet/db: {pod: *mount}
    - 20
    - stop: node-2
    - delete node node-2
    - 120
  why: sts/db
  rules: [statefulset.ordered-ready, scheduler.volume]
  mentions: [hostname=node-2, no such node]

owner-in-another-namespace:
  thread: https://github.com/kubernetes/kubernetes/issues/98471
  question: Why is my object deleted right after its creation, although its owner exists?
  answer: The owner is in another namespace. Such a reference counts as absent, so the garbage collector deletes the object.
  steps:
    - create namespace test
    - ConfigMap/owner: {top: {}}
    - ConfigMap/child: {metadata: {namespace: test, ownerReferences: [ConfigMap/owner]}, top: {}}
    - 10
  why: cm/child
  namespace: test
  rules: [{gc.owner-gone: {owners: [ConfigMap owner]}}]

cron-job-runs-on-resume:
  thread: https://github.com/kubernetes/website/pull/9904
  question: Why did my CronJob start a Job at once when I resumed it, outside its schedule?
  answer: Runs during a suspension count as missed, and without startingDeadlineSeconds the latest one is started late.
  steps:
    - CronJob/report: {schedule: "*/5 * * * *", suspend: true, container: &quick {image: busybox, command: ["true"]}}
    - 400
    - patch cronjob report -p '{"spec":{"suspend":false}}'
    - 20
  why: cronjob/report
  rules: [{cronjob.create-job: {is_late: true}}, cronjob.next-run]

completed-pods-of-cron-job:
  thread: https://github.com/kubernetes/kubernetes/issues/121800
  question: Why is the completed Pod of my CronJob not cleaned up?
  answer: A Pod stays as long as its Job, and the CronJob keeps successfulJobsHistoryLimit Jobs (3 by default).
  steps:
    - CronJob/report: {schedule: "* * * * *", container: *quick}
    - 150
  why: pod/report-*
  rules: [kubelet.termination.succeeded]
  mentions: [successfulJobsHistoryLimit 3]
