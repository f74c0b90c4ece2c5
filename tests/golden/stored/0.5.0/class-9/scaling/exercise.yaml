apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: scaling}
spec:
  title: Scale a Deployment
  guided: true
  inParts: true
  question: |
    ## List the Pods

    ```sh
    kubectl get pods
    ```

    **Watch:** There is one Pod.

    ## Scale up

    **Predict:** Does the first Pod keep running?

    - [x] Yes, one Pod is added
    - [ ] No, it is replaced

    ```sh
    kubectl scale deployment/web --replicas=2
    ```

    **Watch:** It does.

    ## Scale down

    ```sh
    kubectl scale deployment/web --replicas=0
    ```

    **Watch:** Both Pods are deleted.
  cluster: {nodes: 1}
  steps:
    - kubectl: create deployment web --image=nginx
  expect:
    - eventually: {get: pods, count: 0}
      say: No Pod is left
  hints:
    - Set the replicas to 0.
  because: The ReplicaSet controller creates and deletes Pods until their number matches the replicas.
