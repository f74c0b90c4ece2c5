apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: parts
spec:
  title: Cluster components
  tags: [control plane, kube-apiserver, etcd, kube-scheduler, kubelet, leader election]
  guided: true
  inParts: true
  question: |
    ## List the components

    kubectl sends requests to the API server, which stores all objects in etcd. The controller manager runs the control
    loops that reconcile the actual state with the desired state, for example by creating Pods. The scheduler assigns
    each Pod to a node. These four components form the control plane. On every node, the kubelet starts containers
    through the container runtime, and kube-proxy maintains the forwarding rules for Services.

    ```sh
    kubectl get nodes
    kubectl get pods -n kube-system
    kubectl logs -n kube-system kube-scheduler-node-1
    kubesim etcd get /registry/pods/ --prefix --keys-only
    ```

    The control plane appears as Pods on node-1, as in a kubeadm cluster. In kubesim it actually runs on a separate
    machine, and kube-proxy does not run as a Pod.

    ## Stop the scheduler

    Stop one component, and see what still works:

    ```sh
    kubesim component stop scheduler
    kubectl scale deployment/web --replicas=5
    kubectl wait --for=jsonpath='{.status.replicas}'=5 deployment/web
    kubectl get pods
    ```

    ## Start it again

    The controller manager created two Pods, but they are Pending because no scheduler assigns them to a node. Start
    the scheduler again. They stay Pending for up to 15 more seconds because of leader election: only one scheduler may
    be active, so the new process waits until the Lease of the old one expires.

    ```sh
    kubesim component start scheduler
    kubectl rollout status deployment/web
    ```
  controlPlanePods: true
  steps:
    - kubectl: create deployment web --image=nginx:1.27 --replicas=3
  expect:
    - eventually: {get: pod/kube-scheduler-node-1, namespace: kube-system, count: 0}
      say: The scheduler was stopped
    - now: {get: deployment/web, where: {status.availableReplicas: 5}}
      say: Five Pods of web are available
  hints:
    - If Pods stay Pending, `kubesim why web` explains what they are waiting for.
  because: Each component has one job and watches the API server for work. The state is stored in etcd, so a restarted
    component continues with whatever is left to do.
  ask:
    question: The API server stops. What do the visitors of your website notice?
    choices:
      - text: Nothing
        right: true
        say: Containers and forwarding rules keep working. Only changes need the control plane.
      - text: Their connections are refused
        say: That happens to kubectl. Application traffic does not pass through the API server.
