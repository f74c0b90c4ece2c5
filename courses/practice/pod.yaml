apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: pod
spec:
  title: Pods and their controllers
  tags: [Pod, Deployment, ReplicaSet, controller]
  guided: true
  inParts: true
  question: |
    ## Inspect a Pod

    A Pod is the smallest unit that Kubernetes runs: one or more containers that share an IP address. This cluster has
    two. The Pod `hello` was created directly. The other belongs to the Deployment `frontend`, an object that keeps a
    number of Pods running. Inspect `hello`:

    ```sh
    kubectl get pods -o wide
    kubectl logs hello
    kubectl exec hello -- cat /etc/hostname
    ```

    ## Delete both Pods

    Delete both Pods, and see which one is replaced:

    ```sh
    kubectl delete pod hello
    kubectl delete $(kubectl get pods -o name | grep frontend)
    kubectl get pods
    ```

    **Watch:** The controller manager creates a new Pod for `frontend`, with a new name. Nothing replaces `hello`.
  steps:
    - kubectl: [run hello --image=nginx:1.27, create deployment frontend --image=nginx:1.27]
  expect:
    - eventually: {get: pod/hello, count: 0}
      say: The Pod hello is deleted
    - eventually:
        get: pods
        selector: app=frontend
        where:
          metadata.creationTimestamp: {newerThan: {get: deployment/frontend, field: metadata.creationTimestamp}}
          status.phase: Running
      say: The frontend has a new Pod
  hints:
    - Run `kubectl delete pod NAME` for each Pod that `kubectl get pods` lists.
  because: "No controller owns hello, so nothing replaces it. The frontend's controller runs a control loop: it compares
    the actual state (no Pod) with the desired state (one Pod), and reconciles them by creating a Pod."
  ask:
    question: What does the frontend's new Pod have in common with the old one?
    choices:
      - text: Its name and its IP address
        say: Both are new.
      - text: The files that the old Pod wrote
        say: They were deleted with its container.
      - text: Only the Pod template
        right: true
        say: Data that must outlive a Pod belongs on a persistent volume.
