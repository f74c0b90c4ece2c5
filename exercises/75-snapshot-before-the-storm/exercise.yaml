apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: snapshot-before-the-storm
spec:
  title: A backup of the whole cluster
  question: |
    "Tonight we upgrade. Before that I want everything that the cluster knows in one file from which it can be restored:
    /var/backups/etcd.db on node-1. `kubesim ssh node-1` takes you there. Nothing may be stopped for it."
  cluster:
    nodes: 1
    etcdMembers: 3
  controlPlanePods: true
  until: 20s
  steps:
    - kubectl: create deployment shop --image=nginx:1.27
  checkDurability: true
  expect:
    - command:
        run: kubesim ssh node-1 etcdutl snapshot status /var/backups/etcd.db
      say: The file is a snapshot that etcd can read
    - always:
        get: pods
        namespace: kube-system
        selector: tier=control-plane
        where:
          status.phase: Running
        count: 4
      say: The control plane ran all the while
  hints:
    - All objects are in etcd, and only there. Its client is on the node.
    - "`etcdctl snapshot save FILE` asks a running etcd. The folder has to exist."
    - "`etcdutl snapshot status FILE` says whether it is one."
  script: kubesim ssh node-1 'mkdir -p /var/backups && etcdctl snapshot save /var/backups/etcd.db'
  because: |
    A snapshot has all objects of one moment, Secrets included, and nothing that is on volumes. A real etcd also wants
    --cacert, --cert and --key, whose files its manifest names; kubesim takes these flags and does not need them.
  otherSolutions:
    - say: With the flags that a real cluster needs
      run: >-
        kubesim ssh node-1 'mkdir -p /var/backups; ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379
        --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt
        --key=/etc/kubernetes/pki/etcd/server.key snapshot save /var/backups/etcd.db'
    - say: Saved elsewhere, and moved
      run: kubesim ssh node-1 'etcdctl snapshot save s.db && mkdir -p /var/backups && mv s.db /var/backups/etcd.db'
  mistakes:
    - say: etcd's manifest in place of its data
      run: kubesim ssh node-1 'mkdir -p /var/backups && cp /etc/kubernetes/manifests/etcd.yaml /var/backups/etcd.db'
      misses: The file
    - say: A copy that was cut short
      run: >-
        kubesim ssh node-1 'etcdctl snapshot save s.db && mkdir -p /var/backups && head -c 1000 s.db >
        /var/backups/etcd.db'
      misses: The file
