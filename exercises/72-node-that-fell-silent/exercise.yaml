apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: node-that-fell-silent
spec:
  title: A node is NotReady after an update
  tags: [NotReady, kubelet, systemctl, Node, heartbeats]
  question: |
    "node-2 has been NotReady since a colleague installed updates on it. The machine is up: I can log in with
    `kubesim ssh node-2`. We need the node to be Ready and schedulable again, because the two Pods of the Deployment
    radio do not fit on one node."
  cluster:
    nodes: 2
  until: 2m
  steps:
    - kubectl: apply -f start.yaml
    - at: 30s
      fault: {stop: kubelet/node-2}
  checkDurability: true
  expect:
    - now:
        get: node/node-2
        where:
          status.conditions[Ready].status: "True"
          status.conditions[Ready].reason: KubeletReady
          spec.unschedulable: {not: true}
      say: node-2 is Ready and schedulable
    - now:
        get: deployment/radio
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
      say: Both Pods of radio are available
  hints:
    - Read the conditions in `kubectl describe node node-2`. Which component has stopped posting the node's status?
    - "`kubesim ssh node-2 systemctl status kubelet`"
    - "`kubesim ssh node-2 systemctl start kubelet`"
  script: kubesim ssh node-2 systemctl start kubelet
  because: |
    A node is Ready only while its kubelet sends heartbeats. The containers kept running, but the control plane cannot
    tell a stopped kubelet from a failed node. On a real node, also run `systemctl enable kubelet`, so that the kubelet
    starts at boot.
  otherSolutions:
    - say: The kubelet is enabled and started with one command
      run: kubesim ssh node-2 sudo systemctl enable --now kubelet.service
    - say: The Node is deleted, and its kubelet registers it again
      run: kubectl delete node node-2 && kubesim ssh node-2 systemctl restart kubelet
  mistakes:
    - say: The kubelet is enabled but not started
      run: kubesim ssh node-2 systemctl enable kubelet
      misses: node-2
    - say: The taint is removed
      run: kubectl taint nodes node-2 node.kubernetes.io/unreachable-
      misses: node-2
