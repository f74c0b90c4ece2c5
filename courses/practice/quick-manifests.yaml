apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: quick-manifests
spec:
  title: Manifests without typing them
  guided: true
  question: |
    In the exam there are some minutes for each task, so let kubectl write. `--dry-run=client -o yaml` prints what a
    command would send, and `kubectl explain` says which fields there are:

    ```sh
    kubectl create namespace exam
    kubectl create deployment api -n exam --image=nginx:1.27 --dry-run=client -o yaml > exam-api.yaml
    kubectl explain deployment.spec.strategy
    kubectl apply -f exam-api.yaml
    ```

    Many changes have a command of their own. Always look at the result:

    ```sh
    kubectl create configmap api -n exam --from-literal=COLOUR=blue
    kubectl set env deployment/api -n exam --from=configmap/api
    kubectl set resources deployment/api -n exam --requests=cpu=100m --limits=memory=128Mi
    kubectl rollout status deployment/api -n exam
    kubectl get deployment api -n exam -o jsonpath='{.spec.template.spec.containers[0].resources}'
    ```
  checkDurability: true
  expect:
    - now:
        get: pods
        namespace: exam
        where:
          spec.containers[0].env[COLOUR]: {exists: true}
          spec.containers[0].resources.limits.memory: 128Mi
          status.phase: Running
      say: The API runs in exam, with its variable and its limit
  hints:
    - Without `-n exam` a command goes to the namespace default.
  because: Commands and manifests lead to the same objects, and only the objects are judged.
  ask:
    question: Does exam-api.yaml have the limit now?
    choices:
      - {text: "Yes", say: "`kubectl set` changed the object in the cluster."}
      - {text: "No", right: true, say: A file knows nothing of later changes.}
