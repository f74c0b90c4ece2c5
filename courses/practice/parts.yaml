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
    ## List the control plane

    Four components, the *control plane*, manage the cluster:

    - The *API server* answers the requests that manage the cluster, such as those of kubectl.
    - *etcd* stores all objects.
    - The *controller manager* runs the controllers, which create Pods, for example.
    - The *scheduler* assigns each Pod to a node.

    ```sh
    kubectl get pods -n kube-system
    ```

    **Watch:** Each component is listed as a Pod in `kube-system`. That *namespace* keeps them apart from your Pods.

    ## Stop the scheduler

    Stop one component, and ask for five Pods of `web` instead of three:

    ```sh
    kubesim component stop scheduler
    kubectl scale deployment/web --replicas=5
    sleep 2
    kubectl get pods
    ```

    **Watch:** The controller manager creates two Pods. They stay Pending, because no scheduler assigns them to a node.
    The other three keep running.

    ## Start it again

    Start the scheduler, and wait until all five Pods are available:

    ```sh
    kubesim component start scheduler
    kubectl rollout status deployment/web
    ```

    **Watch:** Only one scheduler, the *leader*, may be active. The new one waits up to 15 seconds, until the lock of
    the old one (a *Lease*) expires. Then it assigns both Pods, and the kubelets of their nodes start them.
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
  because: The scheduler, the controllers and the kubelets each have one job, and watch the API server for work. The
    state is stored in etcd, so a restarted component continues with whatever is left to do.
  ask:
    question: The API server stops. What do the visitors of your website notice?
    choices:
      - text: Nothing
        right: true
        say: Containers and forwarding rules keep working. Only changes need the control plane.
      - text: Their connections are refused
        say: That happens to kubectl. Application traffic does not pass through the API server.
