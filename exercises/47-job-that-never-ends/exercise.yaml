apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: job-that-never-ends
spec:
  title: The export is done, and its Job is not
  question: |
    "The export says `done` after ten seconds, and its Job stays at 0/1 for ever. That began when we added the proxy
    through which it has to send. The proxy must stay, and must run while the export does. The manifest is export.yaml."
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
      say: It still sends through the proxy
    - now:
        get: job/export
        where:
          anyOf:
            - spec.template.spec.initContainers: {some: {image: {contains: nginx}, restartPolicy: Always}}
            - spec.template.spec.shareProcessNamespace: true
              spec.template.spec.containers: {some: {image: {contains: nginx}}}
            - spec.template.spec.containers: {some: {image: {contains: nginx}, command: {exists: true}}}
            - spec.template.spec.containers: {some: {image: {contains: nginx}, args: {exists: true}}}
      say: The next run also has the proxy, and completes without help
    - command:
        run: kubectl logs job/export -c export
        prints: {matches: '(?m)^done$', not: {contains: Connection refused}}
      say: The log of the export shows that the proxy answered
  hints:
    - "`kubectl get pods` says 1/2. When is a Pod finished?"
    - >-
      There are containers that the kubelet starts first, keeps running, and stops when the others have ended: `kubectl
      explain pod.spec.initContainers.restartPolicy`.
    - >-
      Move the proxy to `initContainers`, with `restartPolicy: Always`. A Job's template cannot be changed, so replace
      the Job.
  script: >-
    kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, $patch:
    delete}], initContainers: [{name: proxy, image: "nginx:1.27", restartPolicy: Always}]}}}' | kubectl replace --force
    -f -
  because: |
    A Pod has succeeded when all of its containers have, and a server never ends. An init container with restartPolicy
    Always is a sidecar: it starts before the others, does not count for the result, and is stopped after them.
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
    - say: A plain init container, for which the export waits for ever
      run: |-
        sed 's/^        - name: proxy/      initContainers:\n&/' export.yaml | kubectl replace --force -f -
      misses: The Job
    - say: A deadline ends it, as failed
      run: "kubectl patch job export -p 'spec: {activeDeadlineSeconds: 20}'"
      misses: The Job
    - say: The proxy is removed and the failure ignored
      run: >-
        kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, $patch:
        delete}, {name: export, command: [sh, -c, "sleep 10; wget -q -O /dev/null http://localhost && echo done;
        true"]}]}}}' | kubectl replace --force -f -
      misses: The log
    - say: The proxy exits at once, and the failure is ignored
      run: >-
        kubectl patch --local -f export.yaml -o yaml -p 'spec: {template: {spec: {containers: [{name: proxy, command:
        ["true"]}, {name: export, command: [sh, -c, "sleep 10; wget -q -O /dev/null http://localhost && echo done;
        true"]}]}}}' | kubectl replace --force -f -
      misses: The log
