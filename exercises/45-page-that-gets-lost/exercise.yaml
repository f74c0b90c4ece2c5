apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: page-that-gets-lost
spec:
  title: The menu is written, and never served
  question: |
    "An init container writes today's menu, and nginx should serve it. The init container ends without an error, and the
    Pod guest still gets `Welcome to nginx` from http://canteen. Where did my page go?"
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: kubectl exec guest -- curl -s http://canteen
        prints: Today there is soup
      say: The guest reads the menu at http://canteen
    - now:
        get: deployment/canteen
        where:
          spec.template.spec.containers[0].volumeMounts:
            some: {name: {field: "spec.template.spec.initContainers[0].volumeMounts[0].name"}}
      say: The next Pod gets its page from the init container, too
    - command:
        run: >-
          kubectl get deployment canteen -o jsonpath='{.spec.template.spec.containers}';
          kubectl get configmaps -o yaml
        prints: {not: {contains: soup}}
      say: Only the init container knows today's menu
  hints:
    - Every container has files of its own, also within one Pod. What do they share?
    - "`kubectl describe pod` lists the Mounts of each container. nginx serves /usr/share/nginx/html."
    - Mount the volume `pages` in the container web, too, at /usr/share/nginx/html.
  solution: >-
    patch deployment/canteen -p 'spec: {template: {spec: {containers: [{name: web, volumeMounts: [{name: pages,
    mountPath: /usr/share/nginx/html}]}]}}}'
  because: |
    A volume belongs to the Pod, and a container sees it only if it mounts it, at a path of its own choice. An emptyDir
    lives as long as the Pod, so it carries files from an init container to those that follow.
  otherSolutions:
    - say: Only the one file, and only for reading
      run: >-
        kubectl patch deployment/canteen -p 'spec: {template: {spec: {containers: [{name: web, volumeMounts: [{name:
        pages, mountPath: /usr/share/nginx/html/index.html, subPath: index.html, readOnly: true}]}]}}}'
    - say: A volume in memory
      run: >-
        kubectl patch deployment/canteen -p 'spec: {template: {spec: {volumes: [{name: pages, emptyDir: {medium:
        Memory}}], containers: [{name: web, volumeMounts: [{name: pages, mountPath: /usr/share/nginx/html}]}]}}}'
    - say: A postStart hook copies the page from the shared volume
      run: >-
        kubectl patch deployment/canteen -p 'spec: {template: {spec: {containers: [{name: web, volumeMounts: [{name:
        pages, mountPath: /pages}], lifecycle: {postStart: {exec: {command: [cp, /pages/index.html,
        /usr/share/nginx/html/index.html]}}}}]}}}'
  mistakes:
    - say: The page is written by hand
      run: kubectl exec deployment/canteen -- sh -c 'echo Today there is soup > /usr/share/nginx/html/index.html'
      misses: The next Pod
    - say: The volume is mounted where nginx does not look
      run: >-
        kubectl patch deployment/canteen -p 'spec: {template: {spec: {containers: [{name: web, volumeMounts: [{name:
        pages, mountPath: /pages}]}]}}}'
      misses: The guest
    - say: Mounted at the wrong path, then copied once by hand
      run:
        - >-
          kubectl patch deployment/canteen -p 'spec: {template: {spec: {containers: [{name: web, volumeMounts: [{name:
          pages, mountPath: /pages}]}]}}}'
        - kubectl exec deployment/canteen -- cp /pages/index.html /usr/share/nginx/html/index.html
      misses: The guest
    - say: The web container writes the menu itself
      run: >-
        kubectl patch deployment/canteen -p 'spec: {template: {spec: {containers: [{name: web, volumeMounts: [{name:
        pages, mountPath: /pages}], lifecycle: {postStart: {exec: {command: [sh, -c, "echo Today there is soup >
        /usr/share/nginx/html/index.html"]}}}}]}}}'
      misses: Only the init
