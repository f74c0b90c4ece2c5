quota-needs-requests:
  thread: https://github.com/kubernetes/kubernetes/issues/96634
  question: Why does my Deployment have no Pods and no error?
  answer: A ResourceQuota on requests rejects Pods without requests. The error is on the ReplicaSet.
  steps: ["create quota team --hard requests.cpu=2", 2, {Deployment/web: {}}, 20]
  why: deploy/web
  rules: [admission.quota-unspecified, workqueue.back-off]
  mentions: [LimitRange]

quota-allows-some-replicas:
  thread: https://github.com/kubernetes/kubernetes/issues/55037
  question: Why does only a part of my Deployment run?
  answer: The quota is checked for each Pod, and it is used up.
  steps: [create quota team --hard pods=2, 2, {Deployment/web: {replicas: 3}}, 20]
  why: deploy/web
  rules: [admission.quota-exceeded, resourcequota.used-up]
  mentions: [pods=2]

stateful-set-under-quota:
  thread: https://github.com/hmcts/cnp-flux-config/pull/13765
  question: Why does the StatefulSet create no Pod, even after I cleaned up the namespace?
  answer: The quota is not full. It requires requests, and the Pod has none.
  steps: ["create quota team --hard requests.memory=2Gi", 2, {StatefulSet/db: {}}, 20]
  why: sts/db
  rules: [{admission.quota-unspecified: {target: Pod db-0 for StatefulSet db}}]

paused-deployment-scales:
  thread: https://github.com/kubernetes/kubernetes/issues/98457
  question: Why does a paused Deployment create Pods, and with the old image?
  answer: Pausing only stops rollouts of the template. Scaling still applies.
  steps:
    - Deployment/web: {}
    - 10
    - rollout pause deploy/web
    - set image deploy/web main=httpd
    - scale deploy/web --replicas=2
    - 10
  why: deploy/web
  rules: [deployment.paused]

config-map-change:
  thread: https://github.com/kubernetes/kubernetes/issues/13488
  question: Why are the Pods not restarted after I changed their ConfigMap?
  answer: Only a change to the Pod template starts a rollout. Use kubectl rollout restart.
  steps:
    - create configmap settings --from-literal=MODE=a
    - Deployment/web: {container: {envFrom: [configMapRef: {name: settings}]}}
    - 15
    - ConfigMap/settings: {top: {data: {MODE: b}}}
    - 15
  why: deploy/web
  rules: [deployment.complete]
  mentions: [rollout restart]

deleted-pod-comes-back:
  thread: https://devops-daily.com/posts/why-does-kubernetes-pod-get-recreated-when-deleted
  question: Why does my Pod come back whenever I delete it?
  answer: Its ReplicaSet replaces it. Delete or scale down the Deployment.
  steps: [{Deployment/web: {}}, 15, delete pods --all, 15]
  why: pod/web-*
  mentions: [ReplicaSet web-, Deployment web]

stateful-set-rollback:
  thread: https://github.com/kubernetes/kubernetes/issues/67250
  question: Why does the StatefulSet keep the broken Pod after I restored the image?
  answer: It waits for that Pod to become ready first. Delete the Pod.
  steps:
    - StatefulSet/db: {replicas: 2}
    - 20
    - set image sts/db main=nginx:no-such-tag
    - 20
    - set image sts/db main=nginx
    - 20
  why: sts/db
  rules: [{statefulset.broken-pod-blocks-update: {pod: db-1}}, kubelet.container.image-pull-back-off]

stateful-set-on-failed-node:
  thread: https://github.com/kubernetes/kubernetes/issues/64869
  question: Why is the StatefulSet's Pod not replaced after its node went down?
  answer: The old Pod must be gone first, and only its kubelet can confirm that. Force-delete it, or delete the Node.
  nodes: 2
  steps: [cordon node-1, {StatefulSet/db: {}}, 15, uncordon node-1, {stop: node-2}, 400]
  why: sts/db
  rules: [{statefulset.pod-terminating: {pod: db-0}}, pod-gc.kubelet-unreachable, node.heartbeat.unreachable]

stateful-set-on-delete:
  thread: https://github.com/hashicorp/vault-helm/issues/795
  question: Why does the StatefulSet's rollout never finish?
  answer: With the OnDelete strategy, a Pod is only updated when you delete it.
  steps: [{StatefulSet/db: {updateStrategy: {type: OnDelete}}}, 15, set env sts/db VERSION=2, 10]
  why: sts/db
  rules: [{statefulset.on-delete: {outdated: 1}}]

job-with-sidecar:
  thread: https://github.com/kubernetes/kubernetes/issues/64056
  question: Why does my Job never complete although its program has exited?
  answer: A logging container in the same Pod is still running. All regular containers must exit.
  steps:
    - Job/report:
        pod: {containers: [{name: main, image: busybox, command: ["true"]}, {name: logs, image: nginx}]}
    - 30
  why: job/report
  rules: [{job.running: {active: 1}}, kubelet.pod.containers-remain]

job-retries-despite-never:
  thread: https://github.com/kubernetes/kubernetes/issues/20255
  question: Why does the Job keep creating Pods with restartPolicy Never?
  answer: The restartPolicy applies to a Pod. The Job replaces failed Pods until its backoffLimit.
  steps: [{Job/migrate: {container: {image: busybox, command: ["false"]}}}, 20]
  why: job/migrate
  rules: [{job.back-off: {failed: 2, limit: 6}}, kubelet.termination.failed]

job-fails-after-pod-deletion:
  thread: https://github.com/kubernetes/kubernetes/issues/125695
  question: Why did the Job fail after I deleted its Pod gracefully?
  answer: A deleted Pod counts as a failure, and backoffLimit is 0.
  steps:
    - Job/nap: {backoffLimit: 0, container: {image: busybox, command: [sleep, "20"]}}
    - 10
    - delete pods --all
    - 40
  why: job/nap
  rules: [{job.outcome.backoff-limit: {limit: 0}}]
  mentions: [deleted]

cron-job-piles-up:
  thread: https://github.com/astronomer/helm.astronomer.io/pull/285
  question: Why do the Pods of my CronJob pile up in ImagePullBackOff?
  answer: A Pod that cannot pull its image never fails, so its Job stays active, and concurrent runs are allowed.
  steps: [{CronJob/clean: {schedule: "* * * * *", container: {image: "nginx:no-such-tag"}}}, 200]
  why: cronjob/clean
  rules: [job.running, kubelet.container.image-pull-back-off, {cronjob.next-run: {overlaps: 1}}]

hpa-stays-above-minimum:
  thread: https://github.com/kubernetes/kubernetes/issues/78761
  question: Why does the HPA not scale down although the metric is below its target?
  answer: The result is rounded up, and with one Pod fewer the metric would exceed the target.
  steps:
    - addon: metrics-server
    - Deployment/web: {replicas: 2}
    - HorizontalPodAutoscaler/web:
        scaleTargetRef: &web {apiVersion: apps/v1, kind: Deployment, name: web}
        maxReplicas: 4
        metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 14Mi}}}]
    - 120
  why: hpa/web
  rules: [{hpa.steady: {current: 2, recommended: 2}}]

hpa-without-requests:
  thread: https://buglyst.com/learn/guides/kubernetes-hpa-not-scaling-debug
  question: Why is the HPA's target unknown?
  answer: Utilization is relative to the requests, and the container has none.
  steps: [{addon: metrics-server}, {Deployment/web: {}}, autoscale deploy/web --max=4, 120]
  why: hpa/web
  rules: [{hpa.missing-request: {resource: cpu, container: main}}]

hpa-without-metrics-server:
  thread: https://spencersmolen.com/articles/common-gotchas-when-working-with-hpas-in-kubernetes/
  question: Why does the HPA do nothing on a new cluster?
  answer: The metrics-server is not installed.
  steps: [{Deployment/web: {container: {resources: {requests: {cpu: 100m}}}}}, autoscale deploy/web --max=4, 40]
  why: hpa/web
  rules: [hpa.no-metrics-api]

hpa-one-metric-unavailable:
  thread: https://github.com/kubernetes/kubernetes/issues/119788
  question: Why does the HPA not scale down although the CPU is idle?
  answer: One of its other metrics cannot be read. It then still scales up, but never down.
  steps:
    - addon: metrics-server
    - Deployment/web: {replicas: 3, container: {resources: {requests: {cpu: 200m}}}}
    - HorizontalPodAutoscaler/web:
        scaleTargetRef: *web
        maxReplicas: 4
        metrics:
          - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}
          - {type: Pods, pods: {metric: {name: queue}, target: {type: AverageValue, averageValue: 5}}}
    - 120
  why: hpa/web
  rules: [{hpa.metrics-failed: {failed: 1, metrics: 2}}]
