apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: on-a-node
spec:
  title: Troubleshooting on a node
  tags: [kubelet, crictl, static Pod, systemctl, journalctl]
  guided: true
  inParts: true
  question: |
    ## Check the kubelet

    When kubectl cannot show what is wrong, log in to the node. The kubelet runs there as a systemd service:

    ```sh
    kubesim ssh node-1 systemctl status kubelet | head -7
    ```

    **Watch:** The service is "active (running)".

    ## Find the static Pods

    The control plane runs as four *static Pods*, which the kubelet starts from manifest files:

    ```sh
    kubesim ssh node-1 ls /etc/kubernetes/manifests
    ```

    `crictl` queries the container runtime, so it works without the API server. Find the scheduler's container:

    ```sh
    kubesim ssh node-1 crictl ps --name kube-scheduler
    ```

    ## Stop a static Pod

    Move the scheduler's manifest out of the directory, and list the Pods:

    ```sh
    kubesim ssh node-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/
    kubectl get pods -n kube-system
    ```

    **Watch:** The scheduler's Pod is gone.

    ## Start it again

    Move the manifest back, and read the end of the kubelet's log:

    ```sh
    kubesim ssh node-1 mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/
    sleep 2
    kubesim ssh node-1 journalctl -u kubelet -n 1
    ```

    **Watch:** The kubelet has started the scheduler's container.
  controlPlanePods: true
  expect:
    - now:
        get: pod/kube-scheduler-node-1
        namespace: kube-system
        where:
          metadata.creationTimestamp:
            newerThan: {get: pod/etcd-node-1, field: metadata.creationTimestamp}
          status.phase: Running
      say: The scheduler was stopped and is running again
  hints:
    - "`kubesim ssh node-1` without a command opens a shell on the node. Leave it with `exit`."
  because: The kubelet runs static Pods without the API server. That is how kubeadm bootstraps the control plane.
  ask:
    question: What does `kubectl delete pod` do to a static Pod?
    choices:
      - text: It restarts the Pod's containers
        say: The containers keep running.
      - text: It deletes only the mirror Pod in the API
        right: true
        say: The kubelet recreates the mirror Pod immediately.
