apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: rule-that-wants-a-number
spec:
  title: Nobody can start anything in this namespace
  question: |
    "Since the platform team has given us a budget for memory, nothing new starts in team-media, neither my Deployment
    nor anybody's. We have used nothing of it! Could you see to it that it works for everybody, and not just for mine?
    The ResourceQuota has to stay as it is."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/player
        namespace: team-media
        where: {status.availableReplicas: 1}
      say: The player is available
    - command:
        run: kubectl run try -n team-media --image=nginx --dry-run=server -o json
        where:
          spec.containers[0].resources.limits.memory: {atLeast: 16Mi, atMost: 1Gi}
      say: Others in the namespace find room, and need not change their Deployments
    - always:
        get: resourcequota/budget
        namespace: team-media
        where:
          spec.hard[limits.memory]: 2Gi
      say: The budget is what it was
  hints:
    - "`kubectl -n team-media describe replicaset` says why there is no Pod."
    - Who shares out a budget has to know what everybody takes. These Pods do not say it.
    - You could add a limit to every Deployment. Or there is an object that fills it in where it is missing.
    - "Make a LimitRange in team-media, with `type: Container` and a `default` for memory of 256Mi or so."
  solution:
    - apply -f solution.yaml
    - rollout restart deployment/player -n team-media
  because: |
    With a quota on limits.memory every container must have such a limit, or its Pod is refused. A LimitRange writes its
    default into Pods as they are created, before the quota is asked.
  otherSolutions:
    - say: A maximum, which becomes the default
      run: sed 's/default:/max:/' solution.yaml | kubectl apply -f -
    - say: The default is the second rule
      run: >-
        echo '{apiVersion: v1, kind: LimitRange, metadata: {name: rules}, spec: {limits: [{type: Pod, max: {memory:
        1Gi}}, {type: Container, default: {memory: 100M}}]}}' | kubectl apply -n team-media -f -
  mistakes:
    - say: A limit for this Deployment only
      run: kubectl set resources deployment/player -n team-media --limits=memory=128Mi
      misses: Others
    - say: A default that takes the whole budget
      run: sed s/256Mi/2Gi/ solution.yaml | kubectl apply -f -
      misses: Others
