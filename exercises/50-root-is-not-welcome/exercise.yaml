apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: root-is-not-welcome
spec:
  title: One line for security, and nothing starts
  question: |
    "Security asked us to add `runAsNonRoot: true`, and since then the clock does not start. The program needs no
    special rights at all. The line has to stay."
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
  mistakes:
    - say: The container takes back what the Pod says
      run: >-
        kubectl patch deployment/clock -p 'spec: {template: {spec: {containers: [{name: clock, securityContext:
        {runAsNonRoot: false}}]}}}'
      misses: The line
    - say: A group in place of a user
      run: "kubectl patch deployment/clock -p 'spec: {template: {spec: {securityContext: {runAsGroup: 1000}}}}'"
      misses: The clock
