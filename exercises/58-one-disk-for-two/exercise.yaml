apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: one-disk-for-two
spec:
  title: A rollout is stuck in ContainerCreating
  tags: [ReadWriteOnce, FailedAttachVolume, Multi-Attach, Recreate, RollingUpdate, PVC]
  question: |
    "The Pod for version 2 of the notebook has been in ContainerCreating for several minutes, while version 1 keeps
    running. This happens in almost every rollout. Please get version 2 running with the existing notes. A minute of
    downtime is acceptable, but future rollouts must finish without manual steps."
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
      say: Version 2 is available, with the existing notes
    - now:
        get: deployment/notebook
        where:
          anyOf:
            - spec.strategy.type: Recreate
            - spec.strategy.rollingUpdate.maxUnavailable: {oneOf: [{atLeast: 1}, 100%]}
            - spec.strategy.rollingUpdate.maxSurge: {oneOf: [0, 0%]}
            - spec.template.spec.nodeSelector[kubernetes.io/hostname]: {exists: true}
            - spec.template.spec.nodeName: {exists: true}
            - spec.template.spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution:
                some: {topologyKey: kubernetes.io/hostname}
            - spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms:
                every:
                  matchExpressions[kubernetes.io/hostname].values[0]: {exists: true}
                  matchExpressions[kubernetes.io/hostname].values[1]: {exists: false}
      say: The next rollout will not get stuck
    - unchanged:
        get: pvc/notes
        only: spec.volumeName
        throughout: true
      say: The PVC with the notes was never deleted
  hints:
    - Run `kubectl describe pod NAME` on the new Pod, and compare the nodes in `kubectl get pods -o wide`.
    - The new Pod needs a volume that can be attached to only one node at a time. When is the old Pod terminated?
    - Change the Deployment's strategy to Recreate. You also have to remove the rollingUpdate field.
  solution: "patch deployment notebook -p 'spec: {strategy: {type: Recreate, rollingUpdate: null}}'"
  because: |
    This is a deadlock: the rolling update keeps the old Pod until the new one is ready, and the new Pod needs the
    volume that the old one uses. ReadWriteOnce limits a volume to one node, not one Pod, so the rollout succeeds
    whenever both Pods are scheduled on the same node.
  otherSolutions:
    - say: A rolling update that allows its only Pod to be unavailable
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
    - say: A Pod affinity that every node satisfies
      run:
        - >-
          kubectl patch deployment/notebook -p 'spec: {replicas: 0, template: {spec: {affinity: {podAffinity:
          {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/os, labelSelector: {matchLabels:
          {app: notebook}}}]}}}}}'
        - kubectl scale deployment/notebook --replicas=1
      misses: The next rollout
    - say: A manual scale-down, which only helps once
      run:
        - kubectl scale deployment/notebook --replicas=0
        - kubectl scale deployment/notebook --replicas=1
      misses: The next rollout
    - say: A rollback to version 1
      run: kubectl rollout undo deployment/notebook
      misses: Version 2
