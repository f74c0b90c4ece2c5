apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: failure
spec:
  title: Node failure and Pod eviction
  tags: [Node, NotReady, taint, eviction, heartbeats]
  guided: true
  inParts: true
  question: |
    ## Power off a node

    Power off a node. Kubernetes takes several minutes to react, so advance the cluster's clock manually:

    ```sh
    kubectl get pods -o wide
    kubesim node stop node-2
    kubesim pause
    kubesim step 400
    kubectl get nodes
    kubectl get pods -o wide
    kubesim why web
    ```

    ## Power it on again

    The node stopped sending heartbeats, so the node controller added a taint, which keeps Pods off the node. Its Pods
    were evicted and replaced on other nodes. Resume the clock, and power the node on again:

    ```sh
    kubesim resume
    kubesim node start node-2
    ```
  steps:
    - figure: node-failure
      kubectl: create deployment web --image=nginx:1.27 --replicas=5
  expect:
    - eventually:
        get: pods
        where:
          status.conditions[DisruptionTarget].reason: DeletionByTaintManager
      say: The Pods on the failed node were evicted
    - now:
        get: nodes
        where:
          status.conditions[Ready].status: "True"
        count: 3
      say: All three nodes are Ready at the end
  hints:
    - Pods are evicted about 350 seconds after the failure. `kubesim step 400` advances the clock past that point.
  because: After 50 seconds without a heartbeat, a node is marked `Ready=Unknown` and tainted. By default, its Pods
    tolerate the taint for another 300 seconds before they are evicted.
  ask:
    question: node-2 is back. Do Pods move back to it?
    choices:
      - text: Yes, to balance the load across the nodes
        say: The scheduler only considers Pods that have no node yet.
      - text: No, only new Pods can be scheduled there
        right: true
        say: A Pod never moves to another node.
