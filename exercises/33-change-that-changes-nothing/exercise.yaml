apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: change-that-changes-nothing
spec:
  title: A new version that nobody gets
  question: |
    "I released nginx 1.28 for the menu an hour ago. `kubectl set image` said `image updated`, and every Pod still has
    1.27. No error, no event, nothing. Does this cluster ignore me?"
  cluster:
    nodes: 2
  until: 90s
  steps:
    - at: 0s
      kubectl: create deployment menu --image=nginx:1.27 --replicas=2
    - at: 30s
      kubectl: rollout pause deployment/menu
    - at: 40s
      kubectl: set image deployment/menu nginx=nginx:1.28
  checkDurability: true
  expect:
    - now:
        get: deployment/menu
        where:
          status.updatedReplicas: 2
          status.availableReplicas: 2
          status.replicas: 2
          spec.template.spec.containers[0].image: {matches: '(^|/)nginx:1\.28([.-]|$)'}
      say: Both Pods run nginx 1.28
    - now:
        get: deployment/menu
        where:
          spec.paused: {not: true}
      say: The next release will not get stuck in the same way
  hints:
    - "`kubectl rollout status deployment/menu` does not end. Which of the two Pods does it count as updated?"
    - "`kubectl describe deployment menu`: read the conditions, and what they give as a reason."
    - Somebody has paused the rollout. That is meant for several changes that should become one release.
    - "`kubectl rollout resume deployment/menu`"
  solution:
    - rollout resume deployment/menu
  because: |
    A paused Deployment takes every change of its template and acts on none. It still replaces lost Pods and can be
    scaled, with the old template, so it looks quite alive.
  otherSolutions:
    - say: The field itself
      run: "kubectl patch deployment menu -p 'spec: {paused: null}'"
    - say: A new Deployment
      run: kubectl delete deployment menu && kubectl create deployment menu --image=nginx:1.28 --replicas=2
  mistakes:
    - say: The Pods are deleted
      run: kubectl delete pods -l app=menu
      misses: Both Pods
    - say: The Pods get the image by hand
      run: kubectl set image pods -l app=menu nginx=nginx:1.28
      misses: The next release
