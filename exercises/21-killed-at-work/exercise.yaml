apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: killed-at-work
spec:
  title: Thumbnails end with code 137
  question: |
    "The thumbnail service restarts a few seconds after every start. The developers swear that it does not crash. They
    say that it needs 150 MiB for its tables, and that they `saved a little` in the last release. It must keep a memory
    limit, below 300 MiB."
  cluster:
    nodes: 1
    images:
      example.com/thumbnails:6:
        usage:
          - {after: 0s, memory: 40Mi}
          - {after: 8s, memory: 150Mi, ramp: true}
        log:
          - {text: reading tables}
  until: 2m
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/thumbnails
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
          spec.template.spec.containers[0].image: example.com/thumbnails:6
          spec.template.spec.containers[0].resources.limits.memory: {not: {above: 0, below: 150Mi}}
      say: The thumbnail service stays up
    - now:
        get: pods
        selector: app=thumbnails
        where:
          spec.containers[0].resources.limits.memory: {not: {above: 0, below: 300Mi}}
          metadata.deletionTimestamp: {exists: false}
        count: 0
      say: It still has a limit, and one below 300 MiB
  hints:
    - "137 is 128 + 9: signal 9, which nobody can catch. So somebody else ended it."
    - "`kubectl describe pod` shows under Last State why the container ended."
    - Who uses more memory than its limit is killed by the kernel. Compare the limit with what the program needs.
    - "`kubectl set resources deployment thumbnails --limits=memory=200Mi`"
  solution:
    - set resources deployment/thumbnails --limits=memory=200Mi
  because: |
    A limit on CPU makes a program slow, a limit on memory ends it: memory cannot be taken back. OOMKilled stands in the
    Pod's status and never in the program's log, since the program does not live to write it.
  otherSolutions:
    - say: 200 MiB in bytes
      run: kubectl set resources deployment/thumbnails --limits=memory=209715200
    - say: A fraction of a GiB
      run: kubectl set resources deployment/thumbnails --limits=memory=0.2Gi
  mistakes:
    - say: A limit of 0, which is none
      run: kubectl set resources deployment/thumbnails --limits=memory=0 --requests=memory=0
      misses: It still has
    - say: 150 MB are less than 150 MiB
      run: kubectl set resources deployment/thumbnails --limits=memory=150M
      misses: The thumbnail
    - say: Another program
      run: kubectl set image deployment/thumbnails thumbnails=nginx:1.27
      misses: The thumbnail
