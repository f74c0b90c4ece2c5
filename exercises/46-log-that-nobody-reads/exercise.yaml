apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: log-that-nobody-reads
spec:
  title: An old program that logs into a file
  question: |
    "`kubectl logs` shows nothing for the cash register, and so our log collector gets nothing. It writes to
    /logs/sales.log, and we may not change it. Could a second container, called reader, print that file as it grows?"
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
          spec.template.spec.containers[register].command[2]: >-
            while true; do echo sold one ticket at $(date +%T) >> /logs/sales.log; sleep 10; done
      say: The Pod stays up, and the register is as it was
  hints:
    - >-
      `kubectl logs` shows what a container prints, and nothing else. `kubectl exec deployment/register -- cat
      /logs/sales.log` shows the file.
    - The file lies on a volume, which another container of the same Pod can mount.
    - Add a container reader with the image busybox:1.36, that mount, and the command `tail -F /logs/sales.log`.
  solution: >-
    patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image: "busybox:1.36", command:
    [tail, -F, /logs/sales.log], volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
  because: |
    A container that helps another one in the same Pod is called a sidecar. They share volumes and an address, and come
    and go together, so the old program gets a new ability without a change.
  otherSolutions:
    - say: A sidecar among the init containers
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {initContainers: [{name: reader, restartPolicy:
        Always, image: "busybox:1.36", command: [sh, -c, "touch /logs/sales.log; tail -f /logs/sales.log"],
        volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
    - say: Another image, and another path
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
    - say: cat ends at the end of the file
      run: >-
        kubectl patch deployment/register -p 'spec: {template: {spec: {containers: [{name: reader, image:
        "busybox:1.36", command: [cat, /logs/sales.log], volumeMounts: [{name: logs, mountPath: /logs}]}]}}}'
      misses: The Pod stays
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
