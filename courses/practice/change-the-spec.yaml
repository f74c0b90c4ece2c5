apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: change-the-spec
spec:
  title: Change the desired state
  tags: [desired state, reconcile, spec, status, ReplicaSet]
  guided: true
  inParts: true
  question: |
    ## Scale the ReplicaSet

    An object's `spec` is its desired state. The Deployment `web` owns a ReplicaSet, which owns three Pods.

    Pause the cluster, so that no controller can write, and scale the ReplicaSet to 1:

    ```sh
    kubesim pause
    kubectl scale replicaset -l app=web --replicas=1
    ```

    **Watch:** The controller compares 1 desired Pod with 3 actual Pods, and decides to delete 2. Its requests wait
    until the cluster resumes. The Deployment still specifies 3 replicas.

    ## Resume the cluster

    **Predict:** How many Pods run after the cluster resumes?

    - [ ] One
    - [ ] Two
    - [x] Three

    ```sh
    kubesim resume
    sleep 3
    kubectl get pods
    kubectl describe deployment web | grep Scaled
    ```

    **Watch:** Three, but two of them are new. The ReplicaSet controller deletes two Pods. The Deployment controller
    sets the ReplicaSet back to 3, so they are replaced. The last line of the output is its event: "from 1 to 3".

    ## Make a change that lasts

    **Your turn:** Make five Pods run, in a way that no controller reverts.

    Type a command of the form `kubectl scale KIND NAME --replicas=NUMBER`.
  steps:
    - figure: control-loop
      open: controller-manager
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
  expect:
    - eventually: {get: events, where: {reason: ScalingReplicaSet, message: {matches: " from 1 to "}}}
      say: You scaled the ReplicaSet, and resumed
    - now: {get: deployment/web, where: {spec.replicas: 5, status.availableReplicas: 5}}
      say: Five Pods run permanently
  hints:
    - Change the owner of the ReplicaSet, which has no owner itself.
    - Run `kubectl scale deployment/web --replicas=5`.
  script: kubectl scale deployment/web --replicas=5
  because: A change lasts only if it is part of the desired state. Controllers revert every other difference.
