apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: change-that-changes-nothing
spec:
  title: A new image is never rolled out
  tags: [Deployment, rollout, paused, Pod template]
  question: |
    "I updated the Deployment menu to nginx 1.28 an hour ago. `kubectl set image` printed `image updated`, but both Pods
    still run 1.27, and I see no error or event. Please get 1.28 rolled out, and make sure that the next update does not
    get stuck in the same way."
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
      say: The next rollout will not get stuck in the same way
  hints:
    - "`kubectl rollout status deployment/menu` never finishes. How many Pods does it report as updated?"
    - Read the conditions and their reasons in `kubectl describe deployment menu`.
    - The Deployment is paused. Pausing lets you combine several changes into one rollout.
    - "`kubectl rollout resume deployment/menu`"
  solution:
    - rollout resume deployment/menu
  because: |
    The API server stores changes to the Pod template of a paused Deployment, but the controller does not roll them out.
    Scaling still works, and the existing ReplicaSet still replaces deleted Pods from the old template, so the
    Deployment looks healthy.
  otherSolutions:
    - say: spec.paused is patched directly
      run: "kubectl patch deployment menu -p 'spec: {paused: null}'"
    - say: A new Deployment
      run: kubectl delete deployment menu && kubectl create deployment menu --image=nginx:1.28 --replicas=2
  mistakes:
    - say: The Pods are deleted
      run: kubectl delete pods -l app=menu
      misses: Both Pods
    - say: The image is changed directly in the Pods
      run: kubectl set image pods -l app=menu nginx=nginx:1.28
      misses: The next rollout
