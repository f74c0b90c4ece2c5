apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: scheduler-that-does-not-start
spec:
  title: New Pods stay Pending without any events
  tags: [kube-scheduler, control plane, static Pod, Pending, kubeadm]
  question: |
    "New Pods, such as those of the Deployment tickets, stay Pending, and `kubectl describe` shows no events for them. A
    colleague was working on some files on node-1 this morning. Please find and fix the cause. You can log in with
    `kubesim ssh node-1`. The node has sed, but no text editor."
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
      say: The Deployment tickets is available
    - now:
        get: pods
        namespace: kube-system
        selector: tier=control-plane
        where:
          status.conditions[Ready].status: "True"
        count: 4
      say: All control plane components are ready
    - now:
        get: pod/kube-scheduler-node-1
        namespace: kube-system
        where:
          spec.containers[0].command[0]: {matches: (^|/)kube-scheduler$}
      say: The scheduler's Pod runs kube-scheduler
  hints:
    - "The scheduler records an event even for a Pod that fits on no node. No event suggests that it is not running:
      `kubectl get pods -n kube-system`."
    - "`kubectl describe pod -n kube-system kube-scheduler-node-1` shows why the container cannot start. It is a static
      Pod, so you cannot change it with kubectl."
    - Fix the command in /etc/kubernetes/manifests/kube-scheduler.yaml. The kubelet picks up the change automatically.
  script: kubesim ssh node-1 sed -i s/schedulerr/scheduler/ /etc/kubernetes/manifests/kube-scheduler.yaml
  because: |
    kubeadm runs the control plane as four static Pods, so a typo in one manifest stops that component. If the API
    server is affected, kubectl does not work at all. In that case, use `crictl ps -a` and `journalctl -u kubelet` on
    the node.
  otherSolutions:
    - say: The file is moved out, fixed, and moved back
      run:
        - kubesim ssh node-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /tmp/
        - >-
          kubesim ssh node-1 'sed s/schedulerr/scheduler/ /tmp/kube-scheduler.yaml >
          /etc/kubernetes/manifests/kube-scheduler.yaml'
    - say: The file is fixed while the kubelet is stopped
      run: >-
        kubesim ssh node-1 'systemctl stop kubelet; sed -i s/schedulerr/scheduler/
        /etc/kubernetes/manifests/kube-scheduler.yaml; systemctl start kubelet'
  mistakes:
    - say: The Pods are assigned with nodeName
      run: "kubectl patch deployment/tickets -p 'spec: {template: {spec: {nodeName: node-2}}}'"
      misses: All control plane
    - say: The scheduler's mirror Pod is deleted
      run: kubectl delete pod -n kube-system kube-scheduler-node-1 --wait=false
      misses: The Deployment tickets
