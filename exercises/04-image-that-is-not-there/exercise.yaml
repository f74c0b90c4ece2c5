apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: image-that-is-not-there
spec:
  title: The new landing page does not start
  question: |
    "I typed the Deployment of the landing page from my notes, and its Pods have been at 0/1 for minutes. It should be
    plain nginx, version 1.27. What have I done?"
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/landing-page
        where:
          status.availableReplicas: 2
          status.unavailableReplicas: {exists: false}
      say: Two Pods of landing-page are available
    - now:
        get: deployment/landing-page
        where:
          spec.template.spec.containers[0].image: {matches: '(^|/)nginx:1\.27([.-]|$)'}
          status.updatedReplicas: {field: status.replicas}
          spec.template.spec.containers[0].command: {not: {contains: {matches: '^(sleep|tail)\b'}}}
      say: Both run nginx 1.27, and so will their successors
  hints:
    - The column STATUS of `kubectl get pods` names the step at which a Pod hangs.
    - "`kubectl describe pod` ends with Events. One of them is what the registry answered."
    - Read the name of the image letter by letter, up to the colon and after it.
    - The tag is 1.72, and there is no such nginx. `kubectl set image` corrects it.
  solution:
    - set image deployment/landing-page web=nginx:1.27
  because: |
    ErrImagePull is the failed try, ImagePullBackOff the wait before the next one. A kubelet cannot know that a tag is a
    slip of the pen, so it goes on trying, and the Deployment waits.
  otherSolutions:
    - say: The full name of a smaller variant
      run: kubectl set image deployment/landing-page web=docker.io/library/nginx:1.27-alpine
    - say: A new Deployment, whose container has another name
      run: >-
        kubectl delete deployment landing-page && kubectl create deployment landing-page --image=nginx:1.27 --replicas=2
  mistakes:
    - say: The newest version
      run: kubectl set image deployment/landing-page web=nginx
      misses: Both run
    - say: The Pods are corrected, and their template is not
      run: kubectl set image pods -l app=landing-page web=nginx:1.27
      misses: Both run
