apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: running-and-never-ready
spec:
  title: Running, and still 0/1
  question: |
    "The help pages run, `kubectl logs` looks fine, and I can even open them with a port-forward. But the Service has no
    endpoints, and READY says 0/1. They are plain nginx. Keep a readiness probe, the platform team insists on one."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: outside, to: "node-1:30090"}
      say: The help pages can be read at port 30090 of the node
    - now:
        get: deployment/help
        where:
          status.readyReplicas: 1
          status.unavailableReplicas: {exists: false}
          spec.template.spec.containers[0].image: nginx:1.27
          anyOf:
            - spec.template.spec.containers[0].readinessProbe.httpGet: {exists: true}
            - spec.template.spec.containers[0].readinessProbe.tcpSocket: {exists: true}
            - spec.template.spec.containers[0].readinessProbe.exec.command:
                contains: {matches: curl|wget|nginx|\bnc\b}
                not: {contains: {matches: '\btrue\b|^echo\b|exit 0|nginx -v'}}
      say: Their Pod is plain nginx, has a readiness probe that asks it, and is ready
  hints:
    - Running says that the process lives, READY that it may get requests. Who decides that?
    - "`kubectl describe pod` shows what the probe asks for, and under Events what it hears."
    - The probe asks for a page that these pages do not have. Which one do they have for certain?
    - "Change the probe's path from /healthz to /."
  solution:
    - patch deployment help -p '{"spec":{"template":{"spec":{"containers":[{"name":"web","readinessProbe":{"httpGet":{"path":"/"}}}]}}}}'
  because: |
    A failed readiness probe ends nothing. It only keeps the Pod out of every Service until it succeeds, and so this Pod
    runs without a restart, and without a request. A 404 is a failure: only codes from 200 to 399 are none.
  otherSolutions:
    - say: The probe only connects
      run: >-
        kubectl patch deployment/help -p 'spec: {template: {spec: {containers: [{name: web, readinessProbe: {httpGet:
        null, tcpSocket: {port: 80}}}]}}}'
    - say: The probe runs curl
      run: >-
        kubectl patch deployment/help -p 'spec: {template: {spec: {containers: [{name: web, readinessProbe: {httpGet:
        null, exec: {command: [curl, -f, localhost]}}}]}}}'
  mistakes:
    - say: A probe that always succeeds
      run: >-
        kubectl patch deployment/help -p 'spec: {template: {spec: {containers: [{name: web, readinessProbe: {httpGet:
        null, exec: {command: ["true"]}}}]}}}'
      misses: Their Pod
    - say: The Service takes Pods that are not ready
      run: "kubectl patch service help -p 'spec: {publishNotReadyAddresses: true}'"
      misses: Their Pod
    - say: A probe that ignores the answer
      run: >-
        kubectl patch deployment/help -p 'spec: {template: {spec: {containers: [{name: web, readinessProbe: {httpGet:
        null, exec: {command: [sh, -c, "curl -f localhost/healthz || true"]}}}]}}}'
      misses: Their Pod
    - say: The page for the probe is created by hand
      run: kubectl exec deployment/help -- touch /usr/share/nginx/html/healthz
      misses: Their Pod
