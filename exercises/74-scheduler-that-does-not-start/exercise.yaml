apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: scheduler-that-does-not-start
spec:
  title: Pending, and not a single event
  question: |
    "New Pods stay Pending, and `kubectl describe` has no event for them at all. A colleague `only looked at some files`
    on node-1 this morning. `kubesim ssh node-1` takes you there; it has sed, and no editor."
  cluster:
    nodes: 2
  controlPlanePods: true
  until: 20s
  prepare:
    - kubesim ssh node-1 "sed -i 's/- kube-scheduler$/- kube-schedulerr/' /etc/kubernetes/manifests/kube-scheduler.yaml"
    - kubectl create deployment tickets --image=nginx:1.27 --replicas=2
  checkDurability: true
  expect:
    - now:
        get: deployment/tickets
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
      say: The tickets are available
    - now:
        get: pods
        namespace: kube-system
        selector: tier=control-plane
        where:
          status.conditions[Ready].status: "True"
        count: 4
      say: The control plane is whole again
    - now:
        get: pod/kube-scheduler-node-1
        namespace: kube-system
        where:
          spec.containers[0].command[0]: {matches: (^|/)kube-scheduler$}
      say: The scheduler's Pod runs kube-scheduler
  hints:
    - >-
      A Pod that fits nowhere has an event from the scheduler. Without one, no scheduler has looked: `kubectl get pods
      -n kube-system`.
    - >-
      `kubectl describe pod -n kube-system kube-scheduler-node-1` says what cannot be started. It is a static Pod, so
      kubectl cannot change it.
    - Correct the command in /etc/kubernetes/manifests/kube-scheduler.yaml. The kubelet notices that by itself.
  script: kubesim ssh node-1 sed -i s/schedulerr/scheduler/ /etc/kubernetes/manifests/kube-scheduler.yaml
  because: |
    The control plane of a kubeadm cluster is four files, and one wrong letter stops a part of it. Had it been the
    apiserver, kubectl would have shown nothing; then `crictl ps -a` and `journalctl -u kubelet` on the node do.
  otherSolutions:
    - say: The file is mended elsewhere, and brought back
      run:
        - kubesim ssh node-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /tmp/
        - >-
          kubesim ssh node-1 'sed s/schedulerr/scheduler/ /tmp/kube-scheduler.yaml >
          /etc/kubernetes/manifests/kube-scheduler.yaml'
    - say: It is mended while the kubelet is stopped
      run: >-
        kubesim ssh node-1 'systemctl stop kubelet; sed -i s/schedulerr/scheduler/
        /etc/kubernetes/manifests/kube-scheduler.yaml; systemctl start kubelet'
  mistakes:
    - say: The Pods are placed by hand
      run: "kubectl patch deployment/tickets -p 'spec: {template: {spec: {nodeName: node-2}}}'"
      misses: The control plane
    - say: The scheduler's Pod is deleted
      run: kubectl delete pod -n kube-system kube-scheduler-node-1 --wait=false
      misses: The tickets
