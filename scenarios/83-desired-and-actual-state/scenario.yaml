apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: desired-and-actual-state
spec:
  title: Desired and actual state
  tags: [desired state, actual state, reconcile, control loop, controller manager]
  about: |
    You declare a desired state, such as three Pods. A controller compares it with the actual state, and acts to remove
    the difference. It does so whatever caused the difference, and however long ago.
  replayable: true
  replay:
    minNodes: 3
  seed: 1
  cluster:
    nodes: 3
  until: 1m40s
  unfold: [replicaset-controller]
  steps:
    - at: 0s
      open: controller-manager
      hide: [scheduler, etcd]
      say: You declare a desired state of three Pods. Controllers compare it with the actual state, in the box at
        the top. They reach the nodes only through the API server.
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
    - at: 20s
      say: You delete the Pod on node-2.
      kubectl: delete pods --field-selector spec.nodeName=node-2 --wait=false
      ask:
        - question: How many Pods will run a few seconds later?
          choices:
            - text: Two
              say: Deleting a Pod changes the actual state. The desired state is still three.
            - text: Three, one of them new
              right: true
              say: A controller finds 3 desired and 2 actual Pods, and creates one. This is called reconciling.
            - text: The same three as before
              say: A deleted Pod never returns. Its replacement has a new name.
    - at: 40s
      say: The controller manager stops. It is the process that runs the controllers.
      fault:
        crash: controller-manager
    - at: 50s
      say: You delete the Pod on node-1. No controller is running, so only two Pods remain.
      kubectl: delete pods --field-selector spec.nodeName=node-1 --wait=false
    - at: 1m10s
      say: The controller manager starts again.
      fault:
        restart: controller-manager
      ask:
        - question: It was not running when the Pod was deleted. Does it replace the Pod?
          choices:
            - text: No, it missed the deletion
              say: A controller does not need to know what happened. It only compares the two states.
            - text: Yes, it counts the Pods
              right: true
              say: It finds 3 desired and 2 actual Pods, as before, and makes the same decision.
  expect:
    - eventually: {get: pods, where: {status.phase: Running, metadata.deletionTimestamp: {exists: false}}, count: 3}
      from: 21s
      by: 39s
      say: the first deleted Pod is replaced
    - always: {get: pods, where: {metadata.deletionTimestamp: {exists: false}}, count: 2}
      from: 51s
      by: 1m9s
      say: without the controller manager, no Pod is replaced
    - stays: {get: pods, where: {status.phase: Running}, count: 3}
      from: 1m10s
      by: 1m35s
      say: after its restart, the actual state matches the desired state again
