exit-code-zero:
  thread: https://github.com/krakend/krakend-ce/issues/312
  question: Why is the Pod in CrashLoopBackOff when its container completes with exit code 0?
  answer: A Deployment's containers are always restarted. The command must keep running.
  steps: [{Deployment/tool: {container: {image: busybox}}}, 50]
  why: deploy/tool
  rules: [kubelet.container.crash-loop-completed]

exit-code-137-without-oom:
  thread: https://github.com/kubernetes/kubernetes/issues/19825
  question: Why does the container exit with 137 although it was not OOMKilled?
  answer: Its liveness probe fails, so the kubelet kills it.
  steps:
    - Pod/app:
        pod: {terminationGracePeriodSeconds: 2}
        container: {image: busybox, command: [sleep, "999"], livenessProbe: {tcpSocket: {port: 80}}}
    - 50
  why: pod/app
  rules: [{kubelet.restart.after-exit: {exit_code: 137}}, kubelet.stop.sigkill, kubelet.probe.liveness-failed]

liveness-probe-completes-pod:
  thread: https://github.com/kubernetes/kubernetes/issues/109537
  question: Why is the Pod Completed, instead of restarted, after its liveness probe failed?
  answer: The container exits with 0 on SIGTERM, and restartPolicy OnFailure does not restart that.
  steps:
    - Pod/web:
        pod: {restartPolicy: OnFailure}
        container: {livenessProbe: {httpGet: {path: /health, port: 80}, periodSeconds: 2}}
    - 120
  why: pod/web
  rules: [kubelet.termination.succeeded, {kubelet.probe.kill: {probe: liveness}}]

readiness-does-not-restart:
  thread: https://github.com/knative/serving/issues/2804
  question: Is the failing readiness probe the reason for the CrashLoopBackOff?
  answer: No. A readiness probe never restarts a container. The program exits by itself, so read its log.
  steps:
    - Pod/app:
        container:
          image: busybox
          command: [sh, -c, sleep 3; exit 1]
          readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}
    - 45
  why: pod/app
  rules: [kubelet.container.crash-loop]
  mentions: [code 1]

service-selector:
  thread: https://github.com/kubernetes/kubernetes/issues/47711
  question: Why does my Service have no endpoints although its Pods are running?
  answer: The selector uses the key "name", and the Pods have the key "app".
  steps: [{Deployment/web: {}}, {Service/web: {selector: {name: web}, ports: [port: 80]}}, 15]
  why: svc/web
  rules: [endpoints.no-pods]
  mentions: [name=web]

service-before-readiness:
  thread: https://github.com/kubernetes/kubernetes/issues/78290
  question: Why does the headless Service not list my Pods?
  answer: Pods are only listed when they are ready, and the probe has a long initial delay.
  steps:
    - StatefulSet/db: {container: {readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 60}}}
    - Service/db: {clusterIP: None, selector: {app: db}, ports: [port: 80]}
    - 20
  why: svc/db
  rules: [endpoints.none-ready, {kubelet.container.initial-delay: {delay: 60}}]

service-named-port:
  thread: https://github.com/kubernetes/kubernetes/issues/57710
  question: Why does the Service have no endpoints although its selector matches?
  answer: Its targetPort is a name, which the Pod's containers must declare.
  steps: [{Deployment/web: {}}, {Service/web: {selector: {app: web}, ports: [{port: 80, targetPort: http-web}]}}, 15]
  why: svc/web
  rules: [endpoints.named-port-missing]
  mentions: [http-web]
