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
    ## List the Pods

    A Pod is the smallest unit that Kubernetes runs: one or more containers that share an IP address. `-o wide` adds the
    address and the node of each Pod to the list:

    ```sh
    kubectl get pods -o wide
    ```

    **Watch:** There are two Pods. `hello` was created directly. The other belongs to the *Deployment* `frontend`, an
    object that keeps a number of Pods running. Pods run on *nodes*, the machines of the cluster. The Deployment itself
    runs nowhere: the *API server* stores it, and other programs of Kubernetes act on it.

    ## Look inside a Pod

    `kubectl logs` prints what a container has logged, and `kubectl exec` runs a command in it:

    ```sh
    kubectl logs hello --tail=3
    kubectl exec hello -- cat /etc/hostname
    ```

    **Watch:** nginx has logged its start. The container's hostname is `hello`, the name of its Pod.

    ## Delete both Pods

    Delete both Pods, and see which one is replaced:

    ```sh
    kubectl delete pods --all
    kubectl get pods
    ```

    **Watch:** `frontend` has a new Pod, with a new name. A *controller*, a program that watches the cluster, has
    created it. Nothing replaces `hello`.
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
      - text: Only its settings, such as the image
        right: true
        say: The Deployment creates each Pod from the same template. Data that must last is stored outside the Pod.
