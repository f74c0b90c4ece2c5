apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: pod-that-always-comes-back
spec:
  title: A Pod that cannot be deleted
  question: |
    "Somebody left a test page running. I delete its Pod, and it is back at once, though there is no Deployment, no
    DaemonSet, nothing. Get rid of it for good. You may log in to the machines, as with `kubesim ssh node-1`."
  cluster:
    nodes:
      - name: node-1
      - name: node-2
        kubelet:
          staticPods: [test-page.yaml, watchdog.yaml]
  checkDurability: true
  expect:
    - command:
        run: kubesim ssh node-1 crictl ps && kubesim ssh node-2 crictl ps && kubectl get pods -A
        prints:
          not: {contains: test-page}
      say: The test page runs no longer
    - now:
        get: pod/watchdog-node-2
        namespace: kube-system
        where:
          status.conditions[Ready].status: "True"
      say: All else on its machine goes on
  hints:
    - "`kubectl describe pod` says by whom it is controlled. Look at the end of its name, too."
    - "A kubelet runs the manifests in its staticPodPath: `kubesim ssh node-2 cat /var/lib/kubelet/config.yaml`."
    - Remove test-page.yaml from /etc/kubernetes/manifests on node-2.
  script: kubesim ssh node-2 rm /etc/kubernetes/manifests/test-page.yaml
  because: |
    What kubectl shows of a static Pod is a mirror. The Pod itself is a file on the node. The kubelet reads every file
    in that folder whose name does not begin with a dot, so a copy called .bak runs as well.
  otherSolutions:
    - say: The file is moved away
      run: kubesim ssh node-2 mv /etc/kubernetes/manifests/test-page.yaml /root/
    - say: The file is hidden
      run: kubesim ssh node-2 'cd /etc/kubernetes/manifests; mv test-page.yaml .test-page.yaml'
  mistakes:
    - say: The file gets another ending
      run: kubesim ssh node-2 'cd /etc/kubernetes/manifests; mv test-page.yaml test-page.bak'
      misses: The test page
    - say: The kubelet is stopped, and the mirror deleted
      run: kubesim ssh node-2 systemctl stop kubelet && kubectl delete pod test-page-node-2 --force --grace-period=0
      misses: The test page
    - say: The Pod gets an image that does not exist
      run: kubesim ssh node-2 sed -i s/1.27/0.0.0/ /etc/kubernetes/manifests/test-page.yaml
      misses: The test page
