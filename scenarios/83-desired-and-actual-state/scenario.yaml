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
  steps:
    - at: 0s
      open: controller-manager
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
      stops:
        - see: created replicaset
          figure: control-loop
          mark: spec
          title: Desired state
          say: >-
            You declare a **desired state** with **kubectl**, the command-line client: {desired:#Pod} should run. The
            **API server**, which holds the cluster's objects, stores it as a **ReplicaSet**.
          note: The command creates a Deployment, which creates the ReplicaSet. Deployments have their own chapter.
        - mark: pods
          title: Actual state
          say: The Pods that really exist are the **actual state**. There are none yet.
        - see: replicaset.in-sync
          mark: controller
          title: A controller
          say: >-
            A **controller** is a program that makes the actual state match the desired state. This one found no Pods,
            so it has created {active_pods:?Pod|Pods} {active_pods}.
        - see: replicaset.availability.available
          mark: compare
          title: The states match
          say: >-
            The {actual:?Pod starts and becomes|Pods start and become} ready. The two states match, so the controller
            has nothing to do.
    - at: 20s
      kubectl: delete pods --field-selector spec.nodeName=node-2 --wait=false
      byName: true
      stops:
        - see: deleted pod
          mark: pods
          title: A Pod is deleted
          say: You delete Pod {pod}. It is **terminating**, which means that it is shutting down.
          ask:
            question: What runs a few seconds later?
            choices:
              - text: Only the remaining Pods
                say: You have changed the actual state. The desired state is the same as before.
              - text: A new Pod as well
                right: true
                say: The controller replaces the Pod in three steps.
              - text: The deleted Pod again
                say: A deleted Pod never returns.
        - see: watch_event pod
          where: {by: controller-manager}
          mark: observe
          title: Observe
          say: The API server sends the change to the controller as a **watch event**.
        - see: replicaset.scale-up
          mark: compare
          title: Compare
          say: >-
            The controller counts the Pods that are not terminating. It finds only {actual}, but {desired}
            {desired:?is|are} desired.
        - see: created pod
          mark: act
          title: Act
          say: The controller creates Pod {pod} to remove the difference. This is called **reconciling**.
        - see: replicaset.in-sync
          mark: controller
          title: The loop closes
          say: >-
            The controller observes the result of its own action, and the states match again. This cycle is a
            **control loop**.
        - see: replicaset.availability.available
          mark: pods
          title: The replacement runs
          say: The deleted Pod is removed, and Pod {newest_pod} becomes ready. It is a new Pod with a new name.
          note: >-
            The controller only creates the Pod object. Other components choose a **node**, one of the cluster's
            machines, and start the containers.
    - at: 40s
      fault:
        crash: controller-manager
      stops:
        - see: fault
          mark: controller
          title: The controller stops
          say: The controller crashes, and loses all that it has observed. The Pods keep running.
          note: It is one of many controllers in a process called the controller manager.
    - at: 50s
      kubectl: delete pods --field-selector spec.nodeName=node-1 --wait=false
      byName: true
      stops:
        - see: gone pod
          after: 15s
          mark: api
          title: The difference remains
          say: You delete Pod {pod}. No controller receives the watch event, so the Pod is not replaced.
          ask:
            question: The controller starts again. Does it replace the Pod?
            choices:
              - text: Only after the next event
                say: It does not wait for one. It starts by reading the current state.
              - text: Yes, without any event
                right: true
                say: It counts the Pods, so it needs no record of what has happened.
              - text: No, it missed the event
                say: A controller compares states, so it does not depend on any event.
    - at: 1m10s
      fault:
        restart: controller-manager
      stops:
        - see: replicaset.scale-up
          mark: compare
          title: The same comparison
          say: >-
            The restarted controller **lists** the current objects. It has no record of the deletion, but it finds
            {desired} desired and {actual} actual.
        - see: replicaset.availability.available
          mark: controller
          title: The same result
          say: It creates Pod {newest_pod}. The cause and the age of the difference do not matter.
          note: Such a controller is called level-triggered.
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
      timing:
        earlier: 18s
        because: minikube disables leader election, and kubesim's restarted component waits for the old Lease to expire
