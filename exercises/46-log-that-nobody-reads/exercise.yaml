apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: log-that-nobody-reads
spec:
  title: A legacy application logs to a file
  tags: [sidecar, logs, volumeMounts, emptyDir]
  question: |
    "`kubectl logs` shows nothing for the Deployment register, so our log collector gets nothing either. The application
    writes to /logs/sales.log, and we cannot change it. Please add a second container named reader that prints each new
    line of that file exactly once."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: >-
          sale=$(kubectl exec deployment/register -c register -- tail -n 2 /logs/sales.log | head -n 1);
          kubectl logs deployment/register -c reader --since=45s | grep -c "${sale:-no sale}"
        prints: "1"
      say: The log of the container reader shows each new sale once
    - now:
        get: deployment/register
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
      say: The Pod keeps running
    - unchanged:
        get: deployment/register
        only: spec.template.spec.containers[register]
      say: The container register is unchanged
  hints:
    - "`kubectl logs` shows only a container's stdout and stderr. To see the file, run
      `kubectl exec deployment/register -- cat /logs/sales.log`."
    - The file is on a volume, which another container in the same Pod can mount.
    - Add a container named reader with the image busybox:1.36, the same volume mount, and the command
      `tail -F /logs/sales.log`.
  solution: >-
    patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image: "busybox:1.36", command:
    [tail, -F, /logs/sales.log], volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
  because: |
    A sidecar is a container that supports the main container of a Pod. Both can mount the same volumes, and they share
    the Pod's network and lifecycle. This sidecar streams the log file to stdout, so the application needs no change.
  otherSolutions:
    - say: A native sidecar in initContainers
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {initContainers: [{name: reader, restartPolicy:
        Always, image: "busybox:1.36", command: [sh, -c, "touch /logs/sales.log; tail -f /logs/sales.log"],
        volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
    - say: A different image and mount path
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image: "alpine:3.20",
        command: [sh, -c, "sleep 2; tail -n +1 -f /in/sales.log"], volumeMounts: [{name: logs, mountPath: /in, readOnly:
        true}]}]}}}'
    - say: The reader waits for the file, then follows it
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image:
        "busybox:1.36", command: [sh, -c, "until [ -f /logs/sales.log ]; do sleep 1; done; exec tail -n0 -f
        /logs/sales.log"], volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
  mistakes:
    - say: The reader has no mount
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image:
        "busybox:1.36", command: [tail, -F, /logs/sales.log]}]}}}'
      misses: The log
    - say: cat exits at the end of the file
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image:
        "busybox:1.36", command: [cat, /logs/sales.log], volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
      misses: The Pod keeps
    - say: The reader prints the first line again and again
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image:
        "busybox:1.36", command: [sh, -c, "while true; do head -1 /logs/sales.log; sleep 5; done"], volumeMounts:
        [{name: logs, mountPath: /logs}]}]}}}'
      misses: The log
    - say: The reader prints the whole file again and again
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image:
        "busybox:1.36", command: [sh, -c, "while true; do cat /logs/sales.log; sleep 5; done"], volumeMounts: [{name:
        logs, mountPath: /logs}]}]}}}'
      misses: The log
