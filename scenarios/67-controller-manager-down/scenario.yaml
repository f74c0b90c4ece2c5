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
      say: A Deployment runs three web servers.
      kubectl: apply -f manifests/web.yaml
    - at: 30s
      say: The controller manager is stopped.
      fault:
        stop: controller-manager
      ask:
        - question: What will kubectl scale print now?
          after: 8s
          choices:
            - text: deployment.apps/web scaled
              right: true
              say: The API server stores the new desired state, whether or not a controller acts on it.
            - text: A timeout error
              say: kubectl scale does not wait for Pods.
            - text: A connection refused error
              say: kubectl only connects to the API server, which is running.
    - at: 40s
      say: You scale to five replicas. The API server stores the desired state, but no controller reconciles it.
      kubectl: scale deployment/web --replicas=5
    - at: 50s
      say: A standalone Pod needs no controller, only the scheduler and a kubelet.
      kubectl: run alone --image=nginx:1.27
    - at: 1m
      say: node-2 fails. No controller is running to mark the node or evict its Pods.
      fault:
        crash: node-2
      ask:
        - question: node-2 has been down for 90 s. What does kubectl get nodes show for it?
          after: 1m30s
          choices:
            - text: It is not listed
              say: The Node object has not been deleted.
            - text: NotReady
              say: The node controller sets that status, and it is not running.
            - text: Ready
              right: true
              say: Only the node controller would change the status of a failed node.
    - at: 3m
      say: The controller manager restarts and reconciles the actual state with the desired state.
      fault:
        restart: controller-manager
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
    - eventually:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: false}
        count: 5
      from: 3m
      by: 3m30s
      say: the two missing replicas are created
