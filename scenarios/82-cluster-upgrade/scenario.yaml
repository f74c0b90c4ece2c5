apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: cluster-upgrade
spec:
  title: Cluster upgrade without downtime
  tags: [upgrade, kubeadm, version skew, drain, PodDisruptionBudget, PDB]
  about: |
    A kubeadm upgrade restarts each component with a new version: first the control plane, then the kubelets, one
    drained node at a time. kubesim has one version and no kubeadm, so this lesson simulates the restarts and drains
    while clients keep sending requests.
  cluster:
    nodes: 2
  until: 4m
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 27s
          show: [deployment/web, requests]
          mark: requests
          title: An upgrade while in use
          say: >-
            Customers send requests to {replicas} web servers, one on each node. You will
            upgrade Kubernetes without one failed request.
          note: >-
            An upgrade restarts every component with a new version. kubesim has only one version, and simulates the
            restarts.
        - mark: apiserver
          title: The control plane first
          say: >-
            Each node's agent, the **kubelet**, connects to the API server. That is part of the **control plane**, which
            is upgraded first.
          note: Its other parts are the scheduler, the controller manager and etcd.
          ask:
            question: Why is the control plane upgraded first?
            choices:
              - text: A kubelet must not be newer than the API server
                right: true
                say: A kubelet may be up to three minor versions older, but never newer.
              - text: It sends the new kubelet to the nodes
                say: The kubelet is installed by the package manager on each node.
    - at: 30s
      fault: {stop: apiserver}
      stops:
        - see: fault
          after: 4s
          mark: apiserver
          title: The API server restarts
          say: >-
            The API server is stopped for a few seconds, to start its new version. Requests still succeed, because they
            do not pass through it.
          note: On a real cluster, `kubeadm upgrade apply` does this.
    - at: 35s
      fault: {restart: apiserver}
      stops: []
    - at: 1m10s
      kubectl: drain node-1 --ignore-daemonsets
      stops:
        - see: deleted pod
          mark: node/node-1
          title: Draining a node
          say: >-
            You **drain** node-1. It is **cordoned**, so it gets no new Pods, and Pod {pod} is **evicted**: deleted, so
            that it is replaced elsewhere.
        - see: gone pod
          after: 10s
          mark: node/node-2
          title: The node is empty
          say: Both web servers now run on node-2, and no request has failed.
    - at: 1m40s
      fault: {restart: kubelet/node-1}
      stops:
        - see: fault
          after: 2s
          mark: node/node-1
          title: A new kubelet
          say: You install the new kubelet on node-1, and restart it. The node is empty, so no web server is at risk.
    - at: 1m50s
      kubectl: uncordon node-1
      stops:
        - see: node_untainted node
          after: 2s
          title: Back in service
          say: You **uncordon** node-1, so it accepts Pods again. Next is node-2, which runs both web servers.
          ask:
            question: You are about to drain node-2. What can prevent both Pods from being evicted at once?
            choices:
              - text: The Deployment's update strategy
                say: The strategy only applies when you change the Pods of the Deployment.
              - text: A PodDisruptionBudget
                right: true
                say: It sets how many Pods must stay available during a drain.
    - at: 2m
      kubectl: drain node-2 --ignore-daemonsets
      stops:
        - see: eviction.refused
          after: 0s
          figure: chart
          show: [pdb/web]
          mark: refused
          title: One Pod at a time
          say: >-
            A **PodDisruptionBudget** requires {desired:#available Pod}. One Pod is evicted, but the eviction of Pod
            {pod} is refused.
        - see: deleted pod
          after: 0s
          title: The second eviction
          say: The drain tries again. A replacement is now ready on node-1, so Pod {pod} may be evicted.
    - at: 3m
      fault: {restart: kubelet/node-2}
      stops:
        - see: fault
          after: 2s
          figure: cluster
          show: [deployment/web, requests]
          mark: node/node-2
          title: The second kubelet
          say: node-2 is empty, and you upgrade its kubelet.
    - at: 3m10s
      kubectl: uncordon node-2
      stops:
        - see: node_untainted node
          after: 30s
          title: No downtime
          say: You uncordon node-2. The upgrade is complete, and no request has failed.
          note: node-2 stays empty, because Kubernetes does not move running Pods to balance the nodes.
  traffic:
    - name: customers
      from: node-1
      to: web
      at: 20s
      rate: 1
      failed: {max: 0}
  expect:
    - always:
        get: deployment/web
        where:
          status.availableReplicas: {atLeast: 1}
      from: 25s
      say: at least one Pod is always available
    - inTheEnd:
        get: pods
        where:
          spec.nodeName: node-1
        count: 2
      say: both Pods end up on the first node
