spread-with-a-full-zone:
  thread: https://github.com/kubernetes/kubernetes/issues/116978
  question: One zone is out of capacity. Why are most replicas Pending, and not only that zone's share?
  answer: The full zone still counts as a domain with 0 Pods, so maxSkew 1 allows only one Pod in each other zone.
  nodes: 2
  steps:
    - label node node-1 zone=a
    - label node node-2 zone=b
    - Pod/filler: {pod: {nodeName: node-2}, container: {resources: {requests: {cpu: 2}}}}
    - 5
    - Deployment/web:
        replicas: 4
        container: {resources: {requests: {cpu: 100m}}}
        pod:
          topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
    - 15
  why: deploy/web
  rules: [{scheduler.topology-spread: {count: 1}}]
  mentions: [maxSkew is 1, Insufficient cpu]

schedule-anyway:
  thread: https://github.com/kubernetes/kubernetes/issues/97687
  question: Why was the Pod placed on a node without the topology label, instead of staying Pending?
  answer: With ScheduleAnyway, a spread constraint only affects the score. Use DoNotSchedule.
  nodes: 2
  steps:
    - label node node-1 zone=a
    - Pod/filler: {pod: {nodeName: node-1}, container: {resources: {requests: {cpu: 2}}}}
    - 5
    - Pod/web:
        container: {resources: {requests: {cpu: 100m}}}
        pod:
          topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
    - 15
  why: pod/web
  rules: [scheduler.only-node]
  mentions: [ScheduleAnyway, DoNotSchedule]

preempted-despite-pdb:
  thread: https://github.com/kubernetes/kubernetes/issues/91492
  question: Why was my Pod preempted although its PDB allows no disruption?
  answer: The scheduler prefers victims whose PDB is not violated, but preempts anyway if there are no others.
  steps:
    - create priorityclass high --value=1000
    - Pod/db: {container: &large {resources: {requests: {cpu: 1500m}}}}
    - create pdb db --selector app=db --min-available 1
    - 15
    - Pod/urgent: {pod: {priorityClassName: high}, container: *large}
    - 15
  why: pod/db
  rules: [{preemption.victim.despite-pdb: {priority: 0, preemptor_priority: 1000}}]

namespace-with-broken-api-service:
  thread: https://github.com/kubernetes/kubernetes/issues/75788
  question: Why is an empty namespace stuck in Terminating?
  answer: An unrelated APIService is unavailable, so the namespace controller cannot list all kinds. Fix or delete it.
  steps:
    - create namespace test
    - APIService/v1beta1.external.metrics.k8s.io:
        group: external.metrics.k8s.io
        version: v1beta1
        groupPriorityMinimum: 100
        versionPriority: 100
        insecureSkipTLSVerify: true
        service: {name: adapter, namespace: default}
    - 10
    - delete namespace test
    - 40
  why: ns/test
  rules: [namespace.discovery-failed]
  mentions: [v1beta1.external.metrics.k8s.io, ServiceNotFound]

namespace-with-finalized-content:
  thread: https://github.com/kubernetes/kubernetes/issues/60807
  question: Why is the namespace stuck in Terminating after I removed its operator?
  answer: An object in it has a finalizer that nothing removes any more. Remove that one, not the namespace's.
  steps:
    - create namespace test
    - ConfigMap/state: {metadata: {namespace: test, finalizers: [example.com/cleanup]}, top: {}}
    - delete namespace test
    - 40
  why: ns/test
  rules: [namespace.finalizers-remain]
  mentions: [ConfigMap state, example.com/cleanup]

run-as-non-root:
  thread: https://github.com/intel/CPU-Manager-for-Kubernetes/issues/299
  question: Why is the Pod in CreateContainerConfigError?
  answer: It sets runAsNonRoot, and the image runs as root. Set runAsUser, or remove runAsNonRoot.
  steps: [{Pod/web: {pod: {securityContext: {runAsNonRoot: true}}}}, 15]
  why: pod/web
  rules: [kubelet.container.invalid-config]
  mentions: [runAsNonRoot, runAsUser]

evicted-pods-pile-up:
  thread: https://github.com/kubernetes/kubernetes/issues/93649
  question: Why does my Deployment have more and more Evicted Pods?
  answer: Each Pod exceeds its ephemeral-storage limit. The kubelet evicts it, and the ReplicaSet replaces it at once.
  steps:
    - Deployment/web:
        container:
          image: busybox
          command: [sh, -c, "dd if=/dev/zero of=/tmp/file bs=1k count=64; sleep 999"]
          resources: {limits: {ephemeral-storage: 1Ki}}
    - 15
  why: deploy/web
  cleanup: delete deploy web
  rules: [kubelet.termination.evicted-storage-limit]
  mentions: [1Ki]

resize-static-volume:
  thread: https://github.com/kubernetes/kubernetes/issues/83392
  question: Why can I not enlarge my PVC after I enlarged its local PV?
  answer: Only a dynamically provisioned PVC whose StorageClass allows expansion can be resized.
  steps:
    - PersistentVolume/disk: {capacity: {storage: 2Gi}}
    - 2
    - PersistentVolumeClaim/data: {}
    - 5
    - refused: 'patch pvc data -p ''{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}'''
    - 2
  why: pvc/data
  rules: [admission.rejected]
  mentions: [dynamically provisioned]

local-volume-with-delete-policy:
  thread: https://github.com/kubernetes-retired/external-storage/issues/782
  question: Why is my local PV Failed after I deleted its PVC?
  answer: No plugin can delete a manually created local volume. Only the Retain policy is supported.
  steps:
    - PersistentVolume/disk:
        persistentVolumeReclaimPolicy: Delete
        hostPath: null
        local: {path: /mnt/ssd}
        nodeAffinity:
          required:
            nodeSelectorTerms: [matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-1]}]]
    - 2
    - PersistentVolumeClaim/data: {}
    - 5
    - delete pvc data
    - 20
  why: pv/disk
  rules: [pv.reclaim-failed]
  mentions: [error getting deleter volume plugin, no volume plugin matched]

orphaned-job-pod:
  thread: https://github.com/kubernetes/kubernetes/issues/123704
  question: Why is the completed Pod still there after its Job was deleted?
  answer: The Job was deleted with the Orphan policy. Pod garbage collection only starts at 12500 terminated Pods.
  steps: [{Job/once: {container: {image: busybox, command: ["true"]}}}, 15, delete job once --cascade=orphan, 30]
  why: pod/once-*
  rules: [gc.orphaned]
  mentions: [Job once]

failed-job-has-no-pod:
  thread: https://github.com/kubernetes/kubernetes/issues/78644
  question: Why is the Pod of my failed Job gone, with its log?
  answer: When a Job fails, its active Pods are deleted, and with OnFailure the Pod is still active. Use Never.
  steps:
    - Job/migrate: {backoffLimit: 1, pod: {restartPolicy: OnFailure}, container: {image: busybox, command: ["false"]}}
    - 60
  why: job/migrate
  rules: [{job.outcome.restart-limit: {limit: 1}}, job.pod.job-finished]

hpa-at-zero-replicas:
  thread: https://github.com/kubernetes/kubernetes/issues/73614
  question: Why does the HPA not restore minReplicas after I scaled the Deployment to 0?
  answer: Zero replicas disable autoscaling until you scale up by hand.
  steps:
    - addon: metrics-server
    - Deployment/web: &requests {container: {resources: {requests: {cpu: 100m}}}}
    - autoscale deploy/web --max=4
    - 40
    - scale deploy/web --replicas=0
    - 40
  why: deploy/web
  rules: [{hpa.disabled: {hpa: web}}]

apply-resets-replicas:
  thread: https://github.com/tektoncd/pipeline/issues/4892
  question: Why does the Deployment briefly shrink to one Pod whenever I apply its manifest?
  answer: The manifest sets replicas, which overwrites the HPA's value until its next sync. Remove that field.
  steps:
    - addon: metrics-server
    - Deployment/web: {<<: *requests, replicas: 1}
    - autoscale deploy/web --min=2 --max=4
    - 70
    - Deployment/web: {<<: *requests, replicas: 1}
    - 25
  why: deploy/web
  rules: [{hpa.min-replicas: {current: 2}}]
  mentions: [kubectl set spec.replicas]

scale-down-keeps-newest:
  thread: https://github.com/kedacore/keda/issues/3362
  question: Why did the scale-down delete an older Pod and keep the newest?
  answer: The ReplicaSet chooses, and it prefers Pods on nodes with more replicas before it looks at their age.
  nodes: 2
  steps:
    - cordon node-2
    - Deployment/web: {replicas: 2}
    - 60
    - uncordon node-2
    - scale deploy/web --replicas=3
    - 15
    - scale deploy/web --replicas=1
    - 10
  why: pod/web-*
  rules: [{pod-ranking.crowded-node: {actual: 3, desired: 1}}]

missing-service-account:
  thread: https://github.com/open-feature/open-feature-operator/issues/195
  question: Why does the Deployment create no Pods?
  answer: Its ServiceAccount does not exist in that namespace.
  steps: [{Deployment/web: {pod: {serviceAccountName: demo}}}, 15]
  why: deploy/web
  rules: [admission.service-account-missing, workqueue.back-off]
  mentions: [ServiceAccount demo]

pod-security-daemon-set:
  thread: https://github.com/rancher/dashboard/issues/8502
  question: Why was the DaemonSet accepted, but has no Pods?
  answer: The namespace enforces the restricted Pod Security level, which rejects the Pods and not the DaemonSet.
  steps: [label ns default pod-security.kubernetes.io/enforce=restricted, {DaemonSet/agent: {}}, 15]
  why: ds/agent
  rules: [admission.pod-security]
  mentions: ["restricted:latest"]

load-balancer-pending:
  thread: https://github.com/elastic/helm-charts/issues/646
  question: Why does the EXTERNAL-IP of my LoadBalancer Service stay pending?
  answer: The cluster has no load balancer implementation. Install one, or use a NodePort.
  steps: [{Deployment/web: {}}, expose deploy/web --port=80 --type=LoadBalancer, 30]
  why: svc/web
  mentions: [external IP, metallb]

starting-deadline-zero:
  thread: https://github.com/hjacobs/kube-downscaler/issues/100
  question: Why does the CronJob never start a Job?
  answer: Its startingDeadlineSeconds is 0, so every run is already too late.
  steps:
    - CronJob/tick: {schedule: "* * * * *", startingDeadlineSeconds: 0, container: {image: busybox}}
    - 150
  why: cronjob/tick
  rules: [cronjob.deadline.missed]
  mentions: [startingDeadlineSeconds (0)]

all-workers-down:
  thread: https://github.com/kubernetes/kubernetes/issues/108589
  question: Why are the Pods still Running long after I shut down all worker nodes?
  answer: When all nodes of a zone are down, the node controller slows or stops evictions, and no kubelet updates the status.
  nodes: 2
  steps: [{Deployment/web: {}}, 15, {stop: node-1}, {stop: node-2}, 420]
  why: pod/web-*
  rules: [node.no-execute.full-disruption, node.heartbeat.unreachable]

terminating-on-stopped-node:
  thread: https://github.com/kubernetes/kubernetes/issues/125217
  question: The replacement is running. Why does the old Pod stay Terminating?
  answer: Its node is shut down, so no kubelet can confirm the deletion.
  nodes: 2
  steps: [cordon node-1, {Deployment/web: {}}, 15, uncordon node-1, {stop: node-2}, 420]
  why: pod/web-*
  rules: [pod-gc.kubelet-unreachable, node.heartbeat.unreachable, taint-eviction.toleration-expired]
