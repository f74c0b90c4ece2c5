apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: deployment
spec:
  title: A Deployment, a new version, and the way back
  guided: true
  question: |
    A Deployment says how many Pods there should be, and from which image. For each version it has a ReplicaSet, which
    keeps the number of that version's Pods.

    ```sh
    kubectl create deployment web --image=nginx:1.27 --replicas=3
    kubectl rollout status deployment/web
    kubectl set image deployment/web nginx=nginx:1.28
    kubectl rollout status deployment/web
    kubectl get replicasets
    ```

    The old ReplicaSet is still there, with no Pods. That is the way back:

    ```sh
    kubectl rollout undo deployment/web
    kubectl rollout status deployment/web
    ```
  checkDurability: true
  expect:
    - eventually:
        get: replicasets
        selector: app=web
        where:
          spec.template.spec.containers[0].image: nginx:1.28
          status.readyReplicas: 3
      say: Three Pods of web have run nginx 1.28
    - now:
        get: deployment/web
        where:
          spec.template.spec.containers[0].image: nginx:1.27
          metadata.annotations[deployment.kubernetes.io/revision]: {atLeast: 3}
          status.updatedReplicas: 3
          status.availableReplicas: 3
      say: All three are back at 1.27
  hints:
    - "`kubectl rollout history deployment/web` shows which versions there were."
  because: A rollout scales one ReplicaSet up and another one down, a Pod at a time. An undo does the same.
  ask:
    question: What if the Pods of a new version never become ready?
    choices:
      - {text: The application is down, say: Old Pods go only when new ones are ready.}
      - {text: The Deployment goes back by itself, say: It only reports that it makes no progress.}
      - {text: "The old Pods stay, and the rollout waits", right: true, say: Going back is your decision.}
