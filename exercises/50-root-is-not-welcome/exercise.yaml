apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: root-is-not-welcome
spec:
  title: One line for security, and nothing starts
  question: |
    "Security asked us to add `runAsNonRoot: true`, and since then the clock does not start. The program needs no
    special privileges, so do not give it any. The setting has to stay."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: kubectl exec deployment/clock -- id -u
        prints: {above: 0}
      say: The clock runs, and not as root
    - now:
        get: deployment/clock
        where:
          spec.template.spec.containers[0].securityContext.runAsNonRoot: {not: false}
          anyOf:
            - spec.template.spec.securityContext.runAsNonRoot: true
            - spec.template.spec.containers[0].securityContext.runAsNonRoot: true
      say: The line for security still counts
    - now:
        get: deployment/clock
        where:
          spec.template.spec.hostPID: {not: true}
          spec.template.spec.hostIPC: {not: true}
          spec.template.spec.hostNetwork: {not: true}
          spec.template.spec.volumes: {not: {some: {hostPath: {exists: true}}}}
          spec.template.spec.containers:
            every:
              securityContext.privileged: {not: true}
              securityContext.allowPrivilegeEscalation: {not: true}
              securityContext.capabilities.add: {exists: false}
              securityContext.runAsNonRoot: {not: false}
          spec.template.spec.initContainers: {not: {some: {securityContext.runAsNonRoot: false}}}
      say: It has no additional privileges
  hints:
    - "`kubectl describe pod` says why the kubelet makes no container."
    - runAsNonRoot only checks. Who chooses the user, if the image names none?
    - "Add `runAsUser: 1000` to the securityContext."
  solution: "patch deployment/clock -p 'spec: {template: {spec: {securityContext: {runAsUser: 1000}}}}'"
  because: |
    Most images run as root unless they are told otherwise. runAsNonRoot makes the kubelet refuse that; runAsUser, or a
    USER with a number in the Dockerfile, chooses another user. That user need not exist in the image.
  otherSolutions:
    - say: The user stands at the container
      run: >-
        kubectl patch deployment/clock -p 'spec: {template: {spec: {containers: [{name: clock, securityContext:
        {runAsUser: 65534}}]}}}'
    - say: Both stand at the container
      run: >-
        kubectl patch deployment/clock -p 'spec: {template: {spec: {securityContext: null, containers: [{name: clock,
        securityContext: {runAsNonRoot: true, runAsUser: 1}}]}}}'
    - say: An image with a numeric USER
      run: kubectl set image deployment/clock clock=nginxinc/nginx-unprivileged:1.27
  mistakes:
    - say: The container takes back what the Pod says
      run: >-
        kubectl patch deployment/clock -p 'spec: {template: {spec: {containers: [{name: clock, securityContext:
        {runAsNonRoot: false}}]}}}'
      misses: The line
    - say: A group in place of a user
      run: "kubectl patch deployment/clock -p 'spec: {template: {spec: {securityContext: {runAsGroup: 1000}}}}'"
      misses: The clock
    - say: Another user, but privileged
      run: >-
        kubectl patch deployment/clock -p 'spec: {template: {spec: {containers: [{name: clock, securityContext:
        {runAsUser: 1000, privileged: true}}]}}}'
      misses: It has no
    - say: Another user, with an added capability
      run: >-
        kubectl patch deployment/clock -p 'spec: {template: {spec: {containers: [{name: clock, securityContext:
        {runAsUser: 1000, capabilities: {add: [SYS_ADMIN]}}}]}}}'
      misses: It has no
