apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: job-that-never-ends
spec:
  title: A Job never completes after its work is done
  tags: [Job, sidecar, init containers, restartPolicy]
  question: |
    "The export logs `done` after ten seconds, but its Job stays at 0/1 completions. This started when we added the
    proxy that the export sends its data through. The proxy must stay, and must run while the export runs. The Job
    should complete on its own, now and in future runs. Its manifest is export.yaml."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  gives:
    export.yaml: |
      apiVersion: batch/v1
      kind: Job
      metadata:
        name: export
      spec:
        template:
          spec:
            restartPolicy: Never
            containers:
              - name: export
                image: busybox:1.36
                command: [sh, -c, "sleep 10; wget -q -O /dev/null http://localhost && echo done"]
              - name: proxy
                image: nginx:1.27
  checkDurability: true
  expect:
    - now:
        get: job/export
        where:
          status.conditions[Complete].status: "True"
      say: The Job export is complete
    - now:
        get: job/export
        where:
          spec.template.spec.containers[export].command[2]: {matches: localhost && echo done}
      say: The export still sends its data through the proxy
    - now:
        get: job/export
        where:
          anyOf:
            - spec.template.spec.initContainers: {some: {image: {contains: nginx}, restartPolicy: Always}}
            - spec.template.spec.shareProcessNamespace: true
              spec.template.spec.containers: {some: {image: {contains: nginx}}}
            - spec.template.spec.containers: {some: {image: {contains: nginx}, command: {exists: true}}}
            - spec.template.spec.containers: {some: {image: {contains: nginx}, args: {exists: true}}}
      say: Future runs also have the proxy and complete on their own
    - command:
        run: kubectl logs job/export -c export
        prints: {matches: '(?m)^done$', not: {contains: Connection refused}}
      say: The export's log shows that the proxy responded
  hints:
    - "`kubectl get pods` shows READY 1/2. When does a Pod count as finished?"
    - The kubelet can start a container first, keep it running, and stop it after the others exit. See
      `kubectl explain pod.spec.initContainers.restartPolicy`.
    - "Move the proxy to `initContainers`, with `restartPolicy: Always`. A Job's Pod template is immutable, so recreate
      the Job."
  script: >-
    kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, $patch:
    delete}], initContainers: [{name: proxy, image: "nginx:1.27", restartPolicy: Always}]}}}' | kubectl replace --force
    -f -
  because: |
    A Pod succeeds only when all of its containers have exited successfully, and a proxy never exits. An init container
    with restartPolicy Always is a native sidecar: it starts before the app containers, is stopped after them, and does
    not affect the Pod's result.
  otherSolutions:
    - say: The export also waits until the proxy listens
      run: >-
        kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, $patch:
        delete}], initContainers: [{name: nginx, image: "nginx:1.27", restartPolicy: Always, startupProbe: {tcpSocket:
        {port: 80}}}]}}}' | kubectl replace --force -f -
    - say: The file is edited
      run: |-
        sed -i 's/^        - name: proxy/      initContainers:\n        - name: proxy\n          restartPolicy: Always/' export.yaml && kubectl delete job export && kubectl create -f export.yaml
    - say: The export creates a marker file, and the proxy then exits
      run: >-
        kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {volumes: [{name: s, emptyDir: {}}],
        containers: [ {name: export, volumeMounts: [{name: s, mountPath: /s}], command: [sh, -c, "sleep 10; wget -q -O
        /dev/null http://localhost && echo done; touch /s/end"]}, {name: proxy, volumeMounts: [{name: s, mountPath:
        /s}], command: [sh, -c, "nginx; until [ -f /s/end ]; do sleep 1; done"]}]}}}' | kubectl replace --force -f -
  mistakes:
    - say: A regular init container, which blocks the export forever
      run: |-
        sed 's/^        - name: proxy/      initContainers:\n&/' export.yaml | kubectl replace --force -f -
      misses: The Job
    - say: A deadline makes the Job fail
      run: "kubectl patch job export -p 'spec: {activeDeadlineSeconds: 20}'"
      misses: The Job
    - say: The proxy is removed and the failure ignored
      run: >-
        kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, $patch:
        delete}, {name: export, command: [sh, -c, "sleep 10; wget -q -O /dev/null http://localhost && echo done;
        true"]}]}}}' | kubectl replace --force -f -
      misses: The export's log
    - say: The proxy exits at once, and the failure is ignored
      run: >-
        kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, command:
        ["true"]}, {name: export, command: [sh, -c, "sleep 10; wget -q -O /dev/null http://localhost && echo done;
        true"]}]}}}' | kubectl replace --force -f -
      misses: The export's log
