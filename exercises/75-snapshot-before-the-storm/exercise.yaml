apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: snapshot-before-the-storm
spec:
  title: Back up the cluster's state
  tags: [etcd, snapshot, etcdctl, backup, control plane]
  question: |
    "We are upgrading the cluster tonight. Before that, I need a backup of all API objects in one file that we can
    restore from: /var/backups/etcd.db on node-1. You can log in with `kubesim ssh node-1`. The control plane must keep
    running throughout."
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
      say: The file is a valid etcd snapshot
    - always:
        get: pods
        namespace: kube-system
        selector: tier=control-plane
        where:
          status.phase: Running
        count: 4
      say: The control plane kept running throughout
  hints:
    - The API server stores all objects in etcd. The etcd client, etcdctl, is installed on the node.
    - "`kubesim ssh node-1 etcdctl snapshot save FILE` takes a snapshot of a running etcd. The target directory
      must exist."
    - "`kubesim ssh node-1 etcdutl snapshot status FILE` verifies the snapshot."
  script: kubesim ssh node-1 'mkdir -p /var/backups && etcdctl snapshot save /var/backups/etcd.db'
  because: |
    A snapshot contains all API objects at one point in time, including Secrets, but no data from volumes. etcd
    replicates its data with the Raft consensus algorithm, so a snapshot of one member is enough. A real etcd also
    requires --cacert, --cert and --key, with the paths from its manifest. kubesim accepts these flags but does not need
    them.
  otherSolutions:
    - say: With the flags that a real cluster needs
      run: >-
        kubesim ssh node-1 'mkdir -p /var/backups; ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379
        --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt
        --key=/etc/kubernetes/pki/etcd/server.key snapshot save /var/backups/etcd.db'
    - say: The snapshot is saved elsewhere and then moved
      run: kubesim ssh node-1 'etcdctl snapshot save s.db && mkdir -p /var/backups && mv s.db /var/backups/etcd.db'
  mistakes:
    - say: etcd's manifest instead of its data
      run: kubesim ssh node-1 'mkdir -p /var/backups && cp /etc/kubernetes/manifests/etcd.yaml /var/backups/etcd.db'
      misses: The file
    - say: A truncated copy
      run: >-
        kubesim ssh node-1 'etcdctl snapshot save s.db && mkdir -p /var/backups && head -c 1000 s.db >
        /var/backups/etcd.db'
      misses: The file
