apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: release-without-a-gap
spec:
  title: A release that nobody may notice
  question: |
    "Please bring tickets to version 1.28 of nginx. Careful: at the last release everything was away for half a minute,
    while a concert went on sale. This time at least two Pods have to be there at every moment."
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
      say: Three Pods run nginx 1.28, and none runs another
    - always:
        get: deployment/tickets
        where:
          status.availableReplicas: {atLeast: 2}
      say: At least two Pods were available at every moment
  hints:
    - Do not begin yet. How does this Deployment replace its Pods? `kubectl describe deployment tickets`
    - The strategy Recreate ends all old Pods before the first new one begins.
    - There is a strategy that waits for new Pods before it takes old ones away. Choose it first, and change the image
      after that.
    - "`kubectl patch deployment tickets -p '{\"spec\":{\"strategy\":{\"type\":\"RollingUpdate\"}}}'`, then `kubectl set
      image deployment/tickets web=nginx:1.28`."
  solution:
    - 'patch deployment tickets -p ''{"spec":{"strategy":{"type":"RollingUpdate"}}}'''
    - set image deployment/tickets web=nginx:1.28
  because: |
    Recreate is for programs of which two versions must never run side by side. RollingUpdate takes an old Pod away only
    when a new one is ready; with three replicas and its defaults, no Pod is ever missing. A change of the strategy
    alone starts no rollout, since the template stays the same.
  otherSolutions:
    - say: Strategy and image in one change, without a fourth Pod
      run: >-
        sed 's/{type: Recreate}/{type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}/; s/1.27/1.28/'
        start.yaml | kubectl apply -f -
    - say: The default strategy, and an exact version
      run: >-
        kubectl patch deployment tickets -p 'spec: {strategy: null}' && kubectl set image deployment/tickets
        web=nginx:1.28.0
  mistakes:
    - say: Only the image
      run: kubectl set image deployment/tickets web=nginx:1.28
      misses: At least two
    - say: A rolling update that may take all Pods at once
      run: >-
        kubectl patch deployment tickets -p 'spec: {strategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable:
        100%}}}' && kubectl set image deployment/tickets web=nginx:1.28
      misses: At least two
