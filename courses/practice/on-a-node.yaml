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
    ## Look at a node

    When kubectl cannot show what is wrong, log in to the node. The kubelet runs as a systemd service, and `crictl`
    queries the container runtime. The control plane runs as four static Pods, which the kubelet starts from manifest
    files:

    ```sh
    kubesim ssh node-1 systemctl status kubelet
    kubesim ssh node-1 crictl ps
    kubesim ssh node-1 ls /etc/kubernetes/manifests
    ```

    ## Stop a static Pod

    Move the scheduler's manifest out of the directory, and list the Pods:

    ```sh
    kubesim ssh node-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/
    kubectl get pods -n kube-system
    ```

    ## Start it again

    The scheduler's Pod is gone. Move its manifest back:

    ```sh
    kubesim ssh node-1 mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/
    kubesim ssh node-1 journalctl -u kubelet -n 5
    ```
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
