apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: one-disk-for-two
spec:
  title: A release that waits for its own predecessor
  question: |
    "Version 2 of the notebook has been ContainerCreating for minutes, while version 1 runs on. It is like that at
    nearly every release. A minute without the notebook is fine; having to help by hand each time is not."
  cluster:
    nodes: 2
    addons: [network-disk]
  until: 2m
  steps:
    - kubectl:
        - cordon node-2
        - apply -f start.yaml
    - at: 40s
      kubectl:
        - uncordon node-2
        - cordon node-1
    - at: 41s
      kubectl: set image deployment/notebook notebook=example.com/notebook:2
    - at: 45s
      kubectl: uncordon node-1
  checkDurability: true
  expect:
    - now:
        get: deployment/notebook
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
          spec.template.spec.containers[0].image: example.com/notebook:2
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: notes
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: Version 2 is available, with the notes
    - now:
        get: deployment/notebook
        where:
          anyOf:
            - spec.strategy.type: Recreate
            - spec.strategy.rollingUpdate.maxUnavailable: {oneOf: [{atLeast: 1}, 100%]}
            - spec.strategy.rollingUpdate.maxSurge: {oneOf: [0, 0%]}
            - spec.template.spec.nodeSelector[kubernetes.io/hostname]: {exists: true}
            - spec.template.spec.nodeName: {exists: true}
            - spec.template.spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution: {exists: true}
            - spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms:
                every:
                  matchExpressions[kubernetes.io/hostname].values[0]: {exists: true}
                  matchExpressions[kubernetes.io/hostname].values[1]: {exists: false}
      say: The next release will not hang
  hints:
    - "`kubectl describe pod` of the new one, and `kubectl get pods -o wide`."
    - The new Pod waits for the disk, which one node at a time can have. What does the old Pod wait for?
    - Choose the strategy Recreate. Its field rollingUpdate has to go.
  solution: "patch deployment notebook -p 'spec: {strategy: {type: Recreate, rollingUpdate: null}}'"
  because: |
    A rolling update keeps the old Pod until the new one is ready, and the new one needs what the old one holds.
    ReadWriteOnce counts nodes, not Pods, so it goes well whenever both happen to land on the same node.
  otherSolutions:
    - say: A rolling update that may do without its one Pod
      run: "kubectl patch deployment notebook -p 'spec: {strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}'"
    - say: Both Pods on one node
      run: >-
        kubectl patch deployment/notebook -p 'spec: {template: {spec: {nodeSelector: {kubernetes.io/hostname:
        node-1}}}}'
    - say: A node affinity for one node
      run: >-
        kubectl patch deployment/notebook -p 'spec: {template: {spec: {affinity: {nodeAffinity:
        {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key:
        kubernetes.io/hostname, operator: In, values: [node-1]}]}]}}}}}}'
  mistakes:
    - say: By hand, once more
      run:
        - kubectl scale deployment/notebook --replicas=0
        - kubectl scale deployment/notebook --replicas=1
      misses: The next release
    - say: Back to version 1
      run: kubectl rollout undo deployment/notebook
      misses: Version 2
