apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: controller-manager-down
spec:
  title: "Controller manager outage: nothing is reconciled"
  tags: [kube-controller-manager, controller, reconcile, desired state, control loop]
  about: |
    A Deployment only declares a desired state. Controllers reconcile the actual state with it, and the built-in
    controllers all run in one process, kube-controller-manager. What still works without it?
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 5m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          figure: control-loop
          mark: controller
          title: A controller
          say: >-
            A **ReplicaSet** stores the **desired state**: {desired:#Pod} should run. A **controller** compares that
            with the Pods that exist, and removes any difference.
    - at: 30s
      fault:
        stop: controller-manager
      stops:
        - see: fault
          mark: controller
          title: The controllers stop
          say: >-
            You stop the **controller manager**, the process that runs all built-in controllers. The Pods keep running.
          ask:
            question: What will kubectl scale print now?
            choices:
              - text: deployment.apps/web scaled
                right: true
                say: The API server stores the change, whether or not a controller acts on it.
              - text: A timeout error
                say: kubectl scale does not wait for Pods.
              - text: A connection refused error
                say: kubectl only connects to the API server, which is running.
    - at: 40s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: scaled deployment
          after: 5s
          output: true
          title: Nothing is reconciled
          say: >-
            The API server stores {new} replicas in the Deployment. No controller copies that number to its ReplicaSet,
            which stays at {desired}, and no Pod is created.
    - at: 50s
      kubectl: run alone --image=nginx:1.27
      stops:
        - see: pod_ready pod
          figure: cluster
          show: [deployment/web]
          mark: scheduler
          title: A standalone Pod starts
          say: >-
            You create Pod {pod} directly, and it starts. That needs only the **scheduler**, which chooses a node, and
            the node's agent, the **kubelet**.
    - at: 1m
      fault:
        crash: node-2
      stops:
        - see: fault
          figure: node-failure
          mark: machine
          title: A node fails
          say: "{failed_node} is powered off. Its kubelet stops sending **heartbeats**, its regular reports to the API."
          ask:
            question: After 90 s without a heartbeat, what does kubectl get nodes show for node-2?
            choices:
              - text: It is not listed
                say: The Node object has not been deleted.
              - text: NotReady
                say: A controller sets that status, and it is not running.
              - text: Ready
                right: true
                say: Only a controller would change the status of a failed node.
        - after: 90s
          mark: node
          title: The failure goes unnoticed
          say: >-
            Normally, a controller marks the node after {grace:duration}. Now it still shows as Ready, and clients are
            still sent to a stopped Pod.
    - at: 3m
      fault:
        restart: controller-manager
      stops:
        - see: replicaset.scale-up
          figure: control-loop
          mark: compare
          title: The controllers return
          say: >-
            The controller manager restarts, and updates the ReplicaSet. The controller now finds {desired} desired and
            {actual} actual Pods.
          note: It first waits about 15 s, to be sure that no other controller manager is active.
        - see: deployment.complete
          mark: pods
          title: Reconciled
          say: It creates the missing Pods. Your change was not lost, because the desired state was stored.
        - see: condition_changed node
          where: {status: Unknown}
          after: 0s
          figure: node-failure
          mark: node
          title: The failure is noticed
          say: >-
            After waiting {grace:duration} for a heartbeat, a controller marks {name} as **Ready=Unknown**. Without the
            controller manager, Pods keep running, but nothing is scaled or repaired.
  expect:
    - always:
        get: pods
        selector: app=web
        count: 3
      from: 10s
      by: 3m
      say: no Pod is created or replaced
    - eventually:
        get: pod/alone
        where:
          status.phase: Running
      by: 1m
      say: a standalone Pod starts
    - always:
        get: node/node-2
        where:
          status.conditions[Ready].status: "True"
      from: 1m
      by: 3m
      say: the failed node shows as Ready for two minutes
    - eventually:
        get: node/node-2
        where:
          status.conditions[Ready].status: Unknown
      from: 3m
      by: 4m10s
      say: after the restart, the node controller waits 50 seconds and then marks the node
      timing:
        since: {get: pods, selector: app=web, count: 5}
        event: the controller manager resumed
        tolerance: 6s
    - eventually:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: false}
        count: 5
      from: 3m
      by: 3m30s
      say: the two missing replicas are created
      timing:
        earlier: 18s
        because: minikube disables leader election, and kubesim's restarted component waits for the old Lease to expire
