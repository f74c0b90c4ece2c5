apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: node-that-fell-silent
spec:
  title: A machine that is on, and NotReady
  question: |
    "node-2 has been NotReady since a colleague installed updates there. The machine is on: `kubesim ssh node-2` lets me
    in. We need it back, the radio does not fit on one machine."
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
      say: node-2 is Ready, and takes Pods
    - now:
        get: deployment/radio
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
      say: Both Pods of the radio are available
  hints:
    - "`kubectl describe node node-2`: who has stopped posting the node's status?"
    - "`kubesim ssh node-2 systemctl status kubelet`"
    - "`kubesim ssh node-2 systemctl start kubelet`"
  script: kubesim ssh node-2 systemctl start kubelet
  because: |
    Ready means that the kubelet reports. Its containers ran all the while, but the control plane cannot tell a stopped
    kubelet from a dead machine. On a real one, `systemctl enable kubelet` also makes it start at the next boot.
  otherSolutions:
    - say: Enabled and started in one go
      run: kubesim ssh node-2 sudo systemctl enable --now kubelet.service
    - say: The Node is deleted, and its kubelet registers it again
      run: kubectl delete node node-2 && kubesim ssh node-2 systemctl restart kubelet
  mistakes:
    - say: Only enabled
      run: kubesim ssh node-2 systemctl enable kubelet
      misses: node-2
    - say: The taint is removed
      run: kubectl taint nodes node-2 node.kubernetes.io/unreachable-
      misses: node-2
