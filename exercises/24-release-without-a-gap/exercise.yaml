apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: release-without-a-gap
spec:
  title: A rollout without downtime
  tags: [Deployment, rollout, RollingUpdate, Recreate, maxUnavailable]
  question: |
    "Please upgrade the Deployment tickets to nginx 1.28. Be careful: during the last rollout, the site was down for 30
    seconds just as a concert went on sale. This time, at least two of its three Pods must be available at all times.
    Keep its command and its readiness probe."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/tickets
        where:
          status.updatedReplicas: 3
          status.availableReplicas: 3
          status.replicas: 3
          spec.template.spec.containers[0].image: {matches: '(^|/)nginx:1\.28([.-]|$)'}
      say: Three Pods run nginx 1.28, and none runs another version
    - always:
        get: deployment/tickets
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two Pods stayed available throughout
    - unchanged:
        get: deployment/tickets
        only:
          - spec.template.spec.containers[0].command
          - spec.template.spec.containers[0].args
          - spec.template.spec.containers[0].readinessProbe
      say: The command and the readiness probe are unchanged
  hints:
    - "Before you change the image, check how this Deployment replaces its Pods: `kubectl describe deployment tickets`."
    - The Recreate strategy terminates all old Pods before it creates any new ones.
    - The RollingUpdate strategy waits for new Pods before it removes old ones. Change the strategy first, then the
      image.
    - "`kubectl patch deployment tickets -p '{\"spec\":{\"strategy\":{\"type\":\"RollingUpdate\"}}}'`, then `kubectl set
      image deployment/tickets web=nginx:1.28`."
  solution:
    - 'patch deployment tickets -p ''{"spec":{"strategy":{"type":"RollingUpdate"}}}'''
    - set image deployment/tickets web=nginx:1.28
  because: |
    Use Recreate only if two versions of an application must never run at the same time. With three replicas and the
    default settings, RollingUpdate removes an old Pod only when a new one is ready. Changing the strategy does not
    trigger a rollout, because the Pod template stays the same.
  otherSolutions:
    - say: Strategy and image in one change, without a surge Pod
      run: >-
        sed 's/{type: Recreate}/{type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}/; s/1.27/1.28/'
        start.yaml | kubectl apply -f -
    - say: The default strategy, and an exact version
      run: >-
        kubectl patch deployment tickets -p 'spec: {strategy: null}' && kubectl set image deployment/tickets
        web=nginx:1.28.0
  mistakes:
    - say: Only the image is changed
      run: kubectl set image deployment/tickets web=nginx:1.28
      misses: At least two
    - say: A rolling update that allows all Pods to be unavailable
      run: >-
        kubectl patch deployment tickets -p 'spec: {strategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable:
        100%}}}' && kubectl set image deployment/tickets web=nginx:1.28
      misses: At least two
