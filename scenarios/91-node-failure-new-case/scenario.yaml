apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: node-failure-new-case
spec:
  title: "Predict a new case: a nearly full cluster loses a node"
  tags: [Node, eviction, Pending, resource requests, spare capacity, unmanaged Pod]
  about: |
    A node fails in a cluster that is nearly full. One replacement fits on no node, and a Pod without a controller is
    not replaced at all. When the node returns, only the Pending Pod is scheduled there.
  seed: 1
  cluster:
    nodes: 3
  until: 10m
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 5s
          mark: deployment/web
          title: A nearly full cluster
          say: >-
            The Deployment web runs {replicas:#Pod} on {nodes:#node}. Each node has 2 CPUs, and each of these Pods
            requests 0.9 CPUs.
          ask:
            question: node-2 will be powered off. How many Pods of web are ready seven minutes later?
            accept: [4, four, 4 of 5]
            answer: >-
              Four Pods are ready. The Pods of node-2 are evicted and replaced after almost six minutes. But only two
              nodes remain, and each has room for two requests of 0.9 CPUs.
    - at: 20s
      kubectl: apply -f manifests/notes.yaml
      stops:
        - see: pod_ready pod/notes
          after: 5s
          title: A Pod without a controller
          say: You also create Pod {pod} on {node}. It belongs to no Deployment, and requests no CPU.
    - at: 1m
      fault:
        crash: node-2
      stops:
        - see: taint-eviction.countdown pod/notes
          after: 20s
          title: The node fails
          say: >-
            {node} is powered off, and has been tainted as unreachable. Its Pods tolerate the taint for
            {seconds:duration}.
          ask:
            question: What happens to Pod {pod}, which has no Deployment, after that time?
            choices:
              - text: It moves to another node
                say: Kubernetes never moves a Pod.
              - text: It is evicted and replaced
                say: That happens to the Pods of web, which belong to a ReplicaSet.
              - text: It is evicted and not replaced
                right: true
                say: No controller owns it, so none creates a replacement.
        - see: deleted pod/notes
          after: 3s
          title: Eviction
          say: >-
            The taint eviction controller evicts the Pods on {node}. The ReplicaSet controller replaces those of web,
            but nothing replaces Pod {pod}.
          note: The evicted Pods stay Terminating until the kubelet of {node} confirms that they have stopped.
        - after: 30s
          mark: unscheduled
          title: No room
          say: >-
            Pod {unscheduled} is Pending, because no node that is Ready has 0.9 CPUs left. So {ready} of the
            {replicas:#Pod} of web are ready.
          ask:
            question: node-2 will return. How many Pods of web run on it a minute later?
            accept: [1, one, 1 of 5]
            answer: One, the Pod that is Pending now. Evicted Pods do not start again, and running Pods never move.
    # Just before the node controller's next check, which removes the NoExecute taint. A Pod that is bound while the
    # node still has that taint would show an eviction countdown for a few seconds.
    - at: 509.5s
      fault:
        restart: node-2
      stops:
        - see: pod_ready pod
          after: 20s
          mark: scheduler
          title: The node returns
          say: >-
            The kubelet of {node} removes the evicted Pods, and the scheduler binds Pod {pod} to that node. The other
            Pods stay where they are, and {ready:#Pod} of web are ready again.
          note: To keep all replicas during a node failure, the other nodes need room for that node's Pods.
  expect:
    - always:
        get: deployment/web
        where: {status.readyReplicas: 4}
      from: 7m
      by: 8m20s
      say: four Pods of web are ready while node-2 is powered off
    - stays:
        get: pods
        selector: app=web
        where: {spec.nodeName: node-2}
        count: 1
      from: 9m
      by: 9m30s
      say: one Pod of web runs on node-2 after its return
    - stays:
        get: pod/notes
        count: 0
      from: 9m
      by: 9m30s
      say: the Pod without a controller is gone
