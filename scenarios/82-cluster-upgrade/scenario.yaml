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
    - at: 30s
      say: >-
        `kubeadm upgrade apply` replaces the static Pod manifests of the control plane. The API server is unavailable
        for a few seconds.
      ask:
        question: Why is the control plane upgraded first?
        choices:
          - text: A kubelet must not be newer than the API server
            right: true
            say: The version skew policy allows a kubelet to be up to three minor versions older, but never newer.
          - text: It distributes the new kubelet binaries to the nodes
            say: The kubelet is installed by the package manager on each node.
      fault: {stop: apiserver}
    - at: 35s
      fault: {restart: apiserver}
    - at: 1m10s
      say: You drain the first node.
      kubectl: drain node-1 --ignore-daemonsets
    - at: 1m40s
      say: On that node, you run `kubeadm upgrade node`, install the new kubelet and restart it.
      fault: {restart: kubelet/node-1}
    - at: 1m50s
      kubectl: uncordon node-1
    - at: 2m
      say: You drain the second node, which now runs both Pods.
      ask:
        question: What prevents the drain from evicting both Pods at once?
        choices:
          - text: The Deployment's update strategy
            say: The strategy only applies when the Pod template changes.
          - text: The PodDisruptionBudget
            right: true
            say: The second eviction is rejected until a replacement Pod is ready.
      kubectl: drain node-2 --ignore-daemonsets
    - at: 3m
      fault: {restart: kubelet/node-2}
    - at: 3m10s
      kubectl: uncordon node-2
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
