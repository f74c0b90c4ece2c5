apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: nothing-may-be-written
spec:
  title: A container crashes with a read-only filesystem
  tags: [readOnlyRootFilesystem, securityContext, emptyDir, CrashLoopBackOff]
  question: |
    "We made the converter's root filesystem read-only, so that an attacker cannot modify its binaries. Now it crashes
    on every start. It has no data that needs to persist. Can you get it running with a read-only root filesystem? Do
    not change its image or command, and do not give it access to the node."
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
      say: The converter keeps running
    - now:
        get: deployment/converter
        where:
          spec.template.spec.containers[0].securityContext.readOnlyRootFilesystem: true
          spec.template.spec.volumes: {not: {some: {hostPath: {exists: true}}}}
          spec.template.spec.hostPID: {not: true}
          spec.template.spec.hostIPC: {not: true}
          spec.template.spec.hostNetwork: {not: true}
          spec.template.spec.containers:
            every: {securityContext.privileged: {not: true}, securityContext.capabilities.add: {exists: false}}
          spec.template.spec.initContainers:
            not: {some: {anyOf: [{securityContext.privileged: true}, {securityContext.capabilities.add: {exists: true}}]}}
          spec.template.spec.containers[0].volumeMounts:
            not: {some: {mountPath: {matches: '^/((usr/)?(s?bin|lib)|usr)?/?$'}, readOnly: {not: true}}}
      say: It cannot write to its root filesystem or to the node
    - unchanged:
        get: deployment/converter
        only:
          - spec.template.spec.containers[0].image
          - spec.template.spec.containers[0].command
          - spec.template.spec.containers[0].args
      say: The image and the command are unchanged
  hints:
    - "`kubectl logs deployment/converter` names the file that it cannot write."
    - readOnlyRootFilesystem applies to the files from the image. Mounted volumes can still be writable.
    - Mount an emptyDir at /tmp.
  solution: >-
    patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: scratch, emptyDir: {}}], containers:
    [{name: converter, volumeMounts: [{name: scratch, mountPath: /tmp}]}]}}}'
  because: |
    Most applications write something, such as a PID file, a cache or an upload. With a read-only root filesystem, each
    of those paths needs a volume. The manifest then lists every place that the container can modify.
  otherSolutions:
    - say: A small memory-backed emptyDir
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: t, emptyDir: {medium: Memory,
        sizeLimit: 1Mi}}], containers: [{name: converter, volumeMounts: [{name: t, mountPath: /tmp}]}]}}}'
    - say: A subdirectory of a volume
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: t, emptyDir: {}}], containers:
        [{name: converter, volumeMounts: [{name: t, mountPath: /tmp, subPath: tmp}]}]}}}'
    - say: An emptyDir at /tmp, and more hardening
      run: >-
        kubectl patch deployment/converter -p 'spec: {strategy: {type: Recreate, rollingUpdate: null}, template: {spec:
        {securityContext: {runAsUser: 1000, fsGroup: 1000}, volumes: [{name: t, emptyDir: {}}], containers: [{name:
        converter, securityContext: {capabilities: {drop: [ALL]}}, volumeMounts: [{name: t, mountPath: /tmp/}]}]}}}'
  mistakes:
    - say: The root filesystem is made writable again
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {containers: [{name: converter, securityContext:
        null}]}}}'
      misses: It cannot write
    - say: A hostPath volume for the node's /tmp
      run: >-
        kubectl patch deployment/converter -p 'spec: {template: {spec: {volumes: [{name: t, hostPath: {path: /tmp}}],
        containers: [{name: converter, volumeMounts: [{name: t, mountPath: /tmp}]}]}}}'
      misses: It cannot write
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
      misses: It cannot write
