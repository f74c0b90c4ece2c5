apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: nothing-may-be-written
spec:
  title: Hardened, and crashing
  question: |
    "We made the converter's file system read-only, so that an intruder cannot change its programs. Now it crashes at
    every start. It keeps nothing that would be missed. Can it run, and stay read-only? Do not change its command, and
    give it no access to the node."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/converter
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
          spec.template.spec.containers[0].command[2]: echo $$ > /tmp/converter.pid && sleep infinity
      say: The converter stays up, unchanged
    - now:
        get: deployment/converter
        where:
          spec.template.spec.containers[0].securityContext.readOnlyRootFilesystem: true
          spec.template.spec.containers[0].securityContext.privileged: {not: true}
          spec.template.spec.volumes: {not: {some: {hostPath: {exists: true}}}}
      say: It can change neither its image nor its machine
  hints:
    - "`kubectl logs deployment/converter` names the file that it cannot write."
    - Read-only are the files of the image. Volumes are not.
    - Mount an emptyDir at /tmp.
  solution: >-
    patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: scratch, emptyDir: {}}], containers:
    [{name: converter, volumeMounts: [{name: scratch, mountPath: /tmp}]}]}}}'
  because: |
    Nearly every program writes somewhere: a process id, a cache, an upload. With a read-only root each such place gets
    a volume, and so the manifest lists all that the program can change.
  otherSolutions:
    - say: A small volume in memory
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: t, emptyDir: {medium: Memory,
        sizeLimit: 1Mi}}], containers: [{name: converter, volumeMounts: [{name: t, mountPath: /tmp}]}]}}}'
    - say: A directory of a volume
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: t, emptyDir: {}}], containers:
        [{name: converter, volumeMounts: [{name: t, mountPath: /tmp, subPath: tmp}]}]}}}'
    - say: An emptyDir at /tmp, and more hardening
      run: >-
        kubectl patch deployment/converter -p 'spec: {strategy: {type: Recreate, rollingUpdate: null}, template: {spec:
        {securityContext: {runAsUser: 1000, fsGroup: 1000}, volumes: [{name: t, emptyDir: {}}], containers: [{name:
        converter, securityContext: {capabilities: {drop: [ALL]}}, volumeMounts: [{name: t, mountPath: /tmp/}]}]}}}'
  mistakes:
    - say: The hardening is taken back
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {containers: [{name: converter, securityContext:
        null}]}}}'
      misses: It can change
    - say: The machine's own /tmp
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: t, hostPath: {path: /tmp}}],
        containers: [{name: converter, volumeMounts: [{name: t, mountPath: /tmp}]}]}}}'
      misses: It can change
    - say: A ConfigMap at /tmp, which is read-only too
      run: >-
        kubectl create configmap t && kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name:
        t, configMap: {name: t}}], containers: [{name: converter, volumeMounts: [{name: t, mountPath: /tmp}]}]}}}'
      misses: The converter
    - say: An emptyDir, in a privileged container
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: scratch, emptyDir: {}}],
        containers: [{name: converter, securityContext: {privileged: true}, volumeMounts: [{name: scratch, mountPath:
        /tmp}]}]}}}'
      misses: It can change
