old-pod-stays-during-rollout:
  thread: https://github.com/kubernetes/kubernetes/issues/78070
  question: Why is the old Pod still running beside the new ReplicaSet?
  answer: A rolling update keeps the old Pod until the new one is available.
  steps:
    - Deployment/web: {container: {readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 40}}}
    - 60
    - set env deploy/web A=1
    - 15
  why: deploy/web
  rules: [deployment.rolling-update-waits]

date-in-template:
  thread: https://github.com/bokysan/docker-postfix/issues/71
  question: Why are the Pods recreated by every upgrade of the chart?
  answer: The chart writes the date into an annotation of the Pod template, which starts a rollout.
  steps:
    - StatefulSet/mail: {}
    - 20
    - patch sts mail -p '{"spec":{"template":{"metadata":{"annotations":{"deploy-date":"monday"}}}}}'
    - 60
  why: sts/mail
  mentions: [spec.template.metadata.annotations.deploy-date]

replica-set-adopts-pod:
  thread: https://github.com/kubernetes/kubernetes/issues/94851
  question: Why does a ReplicaSet with 3 replicas create only 2 Pods?
  answer: It adopted an existing Pod that matches its selector.
  steps:
    - Pod/nginx: {metadata: {labels: {app: web}}}
    - 60
    - ReplicaSet/web: {replicas: 3, container: {image: redis}}
    - 20
  why: rs/web
  rules: [ownership.adopted]

daemon-set-on-delete:
  thread: https://github.com/influxdata/tick-charts/pull/109
  question: Why are the DaemonSet's Pods not replaced after an upgrade?
  answer: Its update strategy is OnDelete.
  steps:
    - DaemonSet/agent: {updateStrategy: {type: OnDelete}}
    - 20
    - set env ds/agent A=1
    - 60
  why: ds/agent
  rules: [daemonset.on-delete]

stateful-set-deletes-first:
  thread: https://github.com/kubernetes/kubernetes/issues/60605
  question: Why does a StatefulSet's update delete the old Pod before it creates the new one?
  answer: Each Pod has a unique identity, so its replacement has the same name and cannot exist beside it.
  steps:
    - StatefulSet/db: {container: {lifecycle: {preStop: {sleep: {seconds: 20}}}}}
    - 20
    - set env sts/db A=1
    - 5
  why: sts/db
  rules: [statefulset.pod-terminating]

hpa-raises-to-minimum:
  thread: https://rsinfomindss.blogspot.com/2025/02
  question: Why does my idle Deployment have 5 Pods although its manifest says 1?
  answer: Its HPA has minReplicas 5.
  steps:
    - addon: metrics-server
    - Deployment/web: {container: {resources: {requests: {cpu: 100m}}}}
    - 20
    - autoscale deploy web --min=5 --max=10
    - 120
  why: deploy/web
  rules: [{hpa.min-replicas: {current: 5}}]

same-tag-no-rollout:
  thread: https://explainers.fyi/examples/kubernetes-rollout-stuck-on-latest-tag
  question: Why are the Pods not restarted when I apply the manifest after pushing a new latest image?
  answer: The Pod template is unchanged, so there is no rollout. Use a new tag.
  steps:
    - Deployment/web: &latest {container: {image: "nginx:latest"}}
    - 60
    - Deployment/web: *latest
    - 30
  why: deploy/web
  rules: [deployment.complete]

age-after-node-restart:
  thread: https://github.com/kubernetes/kubernetes/issues/97154
  question: Why is the age of a DaemonSet's Pod unchanged after its node restarted?
  answer: The Pod was not recreated. Only its containers were restarted.
  steps:
    - DaemonSet/agent: {}
    - 30
    - stop: node-1
    - 20
    - restart: node-1
    - 60
  why: pod/agent-*
  rules: [kubelet.restart.new-sandbox]

volume-deleted-with-claim:
  thread: https://github.com/libopenstorage/stork/pull/871
  question: Why was the volume deleted when I deleted its PVC?
  answer: Its reclaim policy was Delete, not Retain.
  steps:
    - PersistentVolume/disk: {persistentVolumeReclaimPolicy: Delete, hostPath: {path: /tmp/data}}
    - PersistentVolumeClaim/data: {}
    - 20
    - delete pvc data
    - 30
  why: pv/disk
  rules: [pv.reclaim]

replica-set-outlives-deployment:
  thread: https://github.com/helm/helm/issues/1811
  question: Why do the ReplicaSet and its Pods remain after their Deployment was deleted?
  answer: The deletion did not cascade, so the ReplicaSet was orphaned.
  steps:
    - Deployment/web: {}
    - 20
    - delete deploy web --cascade=orphan
    - 30
  why: rs/web-687bf59799
  rules: [gc.orphaned]

job-deadline:
  thread: https://github.com/kubernetes/kubernetes/issues/46497
  question: Why has my Job failed although its program has no error?
  answer: It ran longer than activeDeadlineSeconds.
  steps:
    - Job/work: {activeDeadlineSeconds: 5, container: {image: busybox, command: [sleep, "10"]}}
    - 60
  why: job/work
  rules: [job.outcome.deadline-exceeded]

wrong-target-port:
  thread: https://github.com/Unleash/helm-charts/issues/106
  question: Why does the Service not reach my running Pod?
  answer: It forwards to port 80, but the container uses another port.
  steps:
    - Deployment/cache: {container: {image: redis, ports: [{containerPort: 6379}]}}
    - Service/cache: {selector: {app: cache}, ports: [{port: 80}]}
    - 30
  why: svc/cache
  mentions: [targetPort 80, containerPort 6379]

oom-with-free-memory:
  thread: https://github.com/kubernetes/kubernetes/issues/60492
  question: Why is my Pod OOMKilled although the node has plenty of memory?
  answer: The container reached its own memory limit.
  steps:
    - Pod/app:
        container:
          image: polinux/stress
          command: [stress, --vm, "1", --vm-bytes, 250M, --vm-hang, "1"]
          resources: {limits: {memory: 100Mi}}
    - 60
  why: pod/app
  rules: [kubelet.container.crash-loop-oom]
