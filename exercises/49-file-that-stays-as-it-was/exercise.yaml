apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: file-that-stays-as-it-was
spec:
  title: A mounted ConfigMap that is never renewed
  question: |
    "The notice board serves a page from the ConfigMap notice. I read that mounted files follow their ConfigMap, but
    http://board has shown the old text for minutes. We change it ten times a day: it should follow without a restart."
  cluster:
    nodes: 1
  until: 3m
  steps:
    - kubectl: apply -f start.yaml
    - at: 30s
      kubectl: patch configmap notice -p '{"data":{"index.html":"The lift works again"}}'
  checkDurability: true
  expect:
    - command:
        run: kubectl exec reader -- curl -s http://board
        prints: {get: configmap/notice, field: "data[index.html]"}
      say: The Pod reader gets from http://board what the ConfigMap says
    - now:
        get: deployment/board
        where:
          spec.template.spec.containers[0].volumeMounts: {not: {some: {subPath: index.html}}}
          spec.template.spec.volumes:
            some:
              anyOf:
                - configMap.name: notice
                - projected.sources: {some: {configMap.name: notice}}
          anyOf:  # nginx serves the mounted directory, or a symbolic link into it.
            - spec.template.spec.containers[0].volumeMounts: {some: {mountPath: {matches: "^/usr/share/nginx(/html)?/?$"}}}
              spec.template.spec.volumes: {not: {some: {emptyDir: {exists: true}}}}
            - spec.template.spec.containers[0].command: {contains: {matches: '\bln -f?s'}}
            - spec.template.spec.containers[0].args: {contains: {matches: '\bln -f?s'}}
            - spec.template.spec.containers[0].lifecycle.postStart.exec.command: {contains: {matches: '\bln\b'}}
      say: The next change will arrive without a restart
    - now:
        get: configmap/notice
        where:
          immutable: {not: true}
      say: The ConfigMap can still be changed
  hints:
    - "`kubectl describe pod` shows how the volume is mounted. It is not the whole volume."
    - >-
      The kubelet renews a volume by writing a new directory and turning a link. A single file that was mounted with
      subPath stays the old file.
    - Mount the whole volume at /usr/share/nginx/html, without subPath.
  solution: >-
    patch deployment board --type=json -p '[{"op": "replace", "path": "/spec/template/spec/containers/0/volumeMounts/0",
    "value": {"name": "notice", "mountPath": "/usr/share/nginx/html"}}]'
  because: |
    A mounted ConfigMap follows within a minute or so, unless it is mounted with subPath. The price of mounting the
    whole volume is that it hides what the image has in that directory.
  otherSolutions:
    - say: The manifest is corrected
      run: sed '/subPath/d; s,html/index.html,html,; s/is broken/works again/' start.yaml | kubectl apply -f -
    - say: A projected volume
      run: >-
        kubectl patch deployment/board -p 'spec: {template: {spec: {volumes: [{name: notice, configMap: null, projected:
        {sources: [{configMap: {name: notice}}]}}], containers: [{name: web, volumeMounts: [{mountPath:
        /usr/share/nginx/html/index.html, $patch: delete}, {name: notice, mountPath: /usr/share/nginx/html}]}]}}}'
  mistakes:
    - say: A restart, which helps once
      run: kubectl rollout restart deployment/board
      misses: The next change
    - say: Only subPath is removed, so the page becomes a directory
      run: sed /subPath/d start.yaml | kubectl apply -f -
      misses: The next change
    - say: An init container copies the page once
      run: >-
        kubectl patch deployment/board -p 'spec: {template: {spec: {volumes: [{name: page, emptyDir: {}}],
        initContainers: [{name: copy, image: "busybox:1.36", command: [cp, /in/index.html, /out], volumeMounts: [{name:
        notice, mountPath: /in}, {name: page, mountPath: /out}]}], containers: [{name: web, volumeMounts: [{mountPath:
        /usr/share/nginx/html/index.html, $patch: delete}, {name: page, mountPath: /usr/share/nginx/html}]}]}}}'
      misses: The next change
