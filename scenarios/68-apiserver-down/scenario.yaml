apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: apiserver-down
spec:
  title: "API server outage: workloads keep running"
  tags: [kube-apiserver, control plane, data plane, kubelet, kube-proxy]
  about: |
    Kubernetes components coordinate only through the API server, and this cluster has just one. What still works when
    it is down?
  seed: 1
  cluster:
    nodes: 3
  until: 5m
  traffic:
    - name: visitors
      to: http://web/
      from: node-1
      at: 20s
      rate: 2
      failed: {max: 2}
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 25s
          show: [deployment/web, requests]
          mark: apiserver
          title: The API server
          say: >-
            kubectl, the nodes and all other components read and change objects through the **API server**. It stores
            them in **etcd**, the database.
        - mark: requests
          title: Visitors
          say: Visitors send requests to the {ready} web servers, and one of these Pods answers each request.
          ask:
            question: The only API server is about to be stopped. What do visitors of the web servers notice?
            choices:
              - text: Their connections are refused
                say: Application traffic does not pass through the API server.
              - text: Nothing, their requests succeed
                right: true
                say: Their requests follow network rules that are already installed on each node.
    - at: 30s
      fault:
        stop: apiserver
      stops:
        - see: fault
          mark: apiserver
          title: The API server stops
          say: The API server is stopped. kubectl can no longer connect, and no component can read or change an object.
          note: The scheduler and the controller manager are still running, but can do nothing.
    - at: 1m
      packet: {from: node-1, to: web, times: 10, answered: 10}
      stops:
        - after: 30s
          mark: requests
          title: Requests still succeed
          say: >-
            The Pods still answer every request. The containers and the network rules on the nodes, called the **data
            plane**, do not need the API server.
          ask:
            question: If a container crashed now, would it be restarted?
            choices:
              - text: "Yes"
                right: true
                say: The kubelet, the node's agent, has the Pod's definition in memory. It reports the restart later.
              - text: "No"
                say: The kubelet, the node's agent, restarts containers without the API server.
    - at: 3m
      fault:
        restart: apiserver
      stops:
        - see: fault
          after: 1s
          mark: etcd
          title: The API server returns
          say: The API server restarts, and reads all objects from etcd. It stores nothing itself, so nothing is lost.
        - see: heartbeat_resumed
          all: true
          within: 7s
          mark: node/*
          title: The nodes reconnect
          say: >-
            The nodes have kept retrying, and after {elapsed:duration} all of them are connected again. They are still
            Ready, and have the same Pods.
          note: >-
            The controller that detects failed nodes could not reach the API server either, so it has marked no node as
            failed.
    - at: 4m
      kubectl: scale deployment/web --replicas=4
      stops:
        - see: pod_ready pod
          after: 1s
          title: Changes work again
          say: >-
            You scale to {replicas} Pods, and Pod {pod} starts. Without the API server, applications keep running, but
            you cannot change them.
  expect:
    - always:
        get: deployment/web
        where:
          status.readyReplicas: {atLeast: 3}
      from: 20s
      say: three replicas are ready before and after the outage
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 4
      by: 4m20s
      say: scaling works again after the restart
    - never:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: true}
      say: no Pod is evicted because of the outage
