apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: static-pod
spec:
  title: Static Pods and mirror Pods
  tags: [static Pod, mirror Pod, kubelet, drain, control plane]
  about: |
    The kubelet on node-1 runs a static Pod from a manifest file on the node, and creates a mirror Pod to make it
    visible in the API. Deleting the mirror Pod does not affect the container. On a kubeadm cluster, the control plane
    components run as static Pods.
  replayable: true
  seed: 1
  cluster:
    nodes:
      - name: node-1
        kubelet:
          staticPods: [manifests/gateway.yaml]
      - name: node-2
  until: 3m
  steps:
    - at: 10s
      open: node/node-1
      kubectl: delete pod gateway-node-1 --wait=false
      stops:
        - figure: kubelet
          show: [pod/gateway-node-1, api]
          mark: pod/gateway-node-1
          title: A Pod without a controller
          say: >-
            Pod {marked} runs on node-1, and has no Deployment: its owner is the node. You want to remove it with
            `kubectl delete`.
          ask:
            question: You delete this Pod. What happens to its container?
            choices:
              - text: It is stopped permanently
                say: A static Pod cannot be controlled through the API.
              - text: It is restarted
                say: The kubelet follows the manifest file, which has not changed.
              - text: It keeps running
                right: true
                say: Only the mirror Pod is deleted, and the kubelet recreates it.
        - see: gone pod
          mark: api
          title: It is deleted
          say: The Pod object is removed from the API, as usual.
        - see: pod_ready pod
          after: 1s
          mark: exit
          title: It is back at once
          say: >-
            The **kubelet**, the agent on node-1, creates the Pod again. It is a new object with a new UID, but its
            container never stopped.
        - after: 10s
          mark: manifest
          title: A static Pod
          say: >-
            This is a **static Pod**: the kubelet runs it from a file on the node. The API has only a copy for you to
            see, the **mirror Pod**.
          note: With kubeadm, the control plane itself runs as static Pods.
    - at: 60s
      kubectl: drain node-1 --ignore-daemonsets
      stops:
        - see: node_cordoned node
          after: 10s
          show: [node/node-1, api]
          title: Draining does not help
          say: >-
            `kubectl drain` marks the node as cordoned and removes its Pods. It skips mirror Pods, so this one stays.
          ask:
            question: The Pod is still running. How do you remove it?
            choices:
              - text: Run kubectl delete pod with --force
                say: That also deletes only the mirror Pod.
              - text: Scale its owner to zero replicas
                say: Its owner is the Node, which cannot be scaled.
              - text: Delete its manifest on the node
                right: true
                say: The file is usually in /etc/kubernetes/manifests.
        - after: 30s
          mark: manifest
          title: The file decides
          say: >-
            The desired state of a static Pod is its file, so no request to the API can change it. To stop it, remove
            the file from the node.
  expect:
    - eventually:
        get: pod/gateway-node-1
        where:
          status.phase: Running
          metadata.ownerReferences[node-1].kind: Node
      by: 5s
      say: the mirror Pod is named NAME-NODE and is owned by its Node
    - stays:
        get: pod/gateway-node-1
        where:
          status.phase: Running
          status.containerStatuses[gateway].restartCount: 0
      from: 12s
      by: 25s
      say: the mirror Pod is recreated, and the container is not restarted
      timing: {later: 100s, because: a v1.37 kubelet notices a deleted mirror Pod only at its next periodic sync}
