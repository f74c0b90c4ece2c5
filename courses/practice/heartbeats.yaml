apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: heartbeats
spec:
  title: Stop a node's heartbeats
  tags: [Lease, heartbeat, kubelet, node controller, taint, toleration]
  guided: true
  inParts: true
  question: |
    ## Read the Leases

    Every 10 seconds, each kubelet renews a *Lease* object. This heartbeat is how the control plane knows that a node is
    working. Print the time of the last renewals:

    ```sh
    kubectl get leases -n kube-node-lease -o custom-columns=NODE:.metadata.name,RENEWED:.spec.renewTime
    ```

    **Watch:** The three times are at most 10 seconds apart, because each Lease was renewed recently.

    ## Stop the kubelet

    **Predict:** The kubelet of node-2 stops. Is the node Ready 30 seconds later?

    - [x] Yes, it still shows as Ready
    - [ ] No, it is marked as not ready at once

    ```sh
    kubesim pause
    kubesim component stop kubelet node-2
    kubesim step 30
    kubectl get nodes
    ```

    **Watch:** It still shows as Ready. The control plane waits 50 seconds for a heartbeat, and this *grace period* has
    not ended.

    ## Wait for the grace period

    **Predict:** Is the Pod on node-2 evicted as soon as the grace period ends?

    - [ ] Yes, at once
    - [x] No, only after a second timer
    - [ ] No, never, because its container still runs

    ```sh
    kubesim step 35
    kubectl get node node-2
    kubectl describe node node-2 | grep NoExecute
    ```

    **Watch:** No. The node is marked `Ready=Unknown`, which kubectl prints as NotReady, and gets the taint
    `unreachable`. The Pod tolerates it for 300 seconds, and is then evicted. Its container is still running, but the
    control plane cannot know that.

    ## Prevent the eviction

    **Your turn:** Make node-2 Ready again before its Pod is evicted.

    You need to type two commands. `kubesim component start COMPONENT NODE` starts a component, such as `kubelet`.
    The cluster is paused, so finish with `kubesim resume`.
  steps:
    - figure: node-failure
      open: controller-manager
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
  expect:
    - eventually: {get: node/node-2, where: {"status.conditions[Ready].status": Unknown}}
      say: node-2 was marked Ready=Unknown
    - now: {get: nodes, where: {"status.conditions[Ready].status": "True"}, count: 3}
      say: All nodes are Ready at the end
    - never: {get: pods, where: {"status.conditions[DisruptionTarget].reason": DeletionByTaintManager}}
      say: No Pod is evicted
  hints:
    - Run `kubesim component start kubelet node-2`, and then `kubesim resume`.
  script:
    - |
      kubesim component start kubelet node-2
      kubesim resume
  because: The control plane cannot distinguish a failed node from a stopped kubelet or a network partition. It only sees
    an old Lease, so it waits before it evicts Pods.
