apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: back-to-last-night
spec:
  title: Restore a deleted namespace from an etcd snapshot
  tags: [etcd, snapshot, restore, etcdutl, static Pod]
  question: |
    "I accidentally deleted the namespace shop. We have no copy of its manifests or of the license key in its Secret.
    There is an earlier etcd snapshot at /var/backups/etcd.db on node-1, and we can afford to lose all later changes.
    Please restore the shop. You can log in with `kubesim ssh node-1`. The node has sed, but no text editor."
  cluster:
    nodes: 1
    etcdMembers: 3
  controlPlanePods: true
  until: 20s
  steps:
    - kubectl:
        - create namespace shop
        - create deployment shop -n shop --image=nginx:1.27
        - create secret generic licence -n shop --from-literal=key=7731-0042
  prepare: >-
    kubesim ssh node-1 'mkdir -p /var/backups && etcdctl snapshot save /var/backups/etcd.db' && kubectl delete namespace
    shop
  checkDurability: true
  expect:
    - now:
        get: deployment/shop
        namespace: shop
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
      say: The shop is available
    - now:
        get: secret/licence
        namespace: shop
        where:
          data.key: NzczMS0wMDQy
      say: The Secret with its license key is restored
  hints:
    - "You cannot load a snapshot into a running etcd. Restore it to a new data directory:
      `kubesim ssh node-1 etcdutl snapshot restore FILE --data-dir DIRECTORY`."
    - etcd must then use that directory. /etc/kubernetes/manifests/etcd.yaml mentions the data directory three times.
      Which one is the path on the node?
    - Change the `path` of the hostPath volume etcd-data to the new directory, and wait a minute.
  script:
    - kubesim ssh node-1 etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/restored
    - >-
      kubesim ssh node-1 "sed -i 's,path: /var/lib/etcd,path: /var/lib/restored,' /etc/kubernetes/manifests/etcd.yaml"
  because: |
    A restore returns all API objects to the time of the snapshot. The controllers and kubelets then reconcile the
    actual state with that desired state. kubesim restores all three etcd members for you, as with --bump-revision. On a
    real cluster, stop the API servers and restore every member. etcd serves requests again once it has a quorum, a
    majority of its members.
  otherSolutions:
    - say: All three paths point to the new directory
      run: >-
        kubesim ssh node-1 'etcdutl --data-dir=/var/lib/old snapshot restore /var/backups/etcd.db && sed -i
        s,/var/lib/etcd,/var/lib/old, /etc/kubernetes/manifests/etcd.yaml'
    - say: etcd is stopped, and its data directory is replaced
      run: >-
        kubesim ssh node-1 'mv /etc/kubernetes/manifests/etcd.yaml /root/; sleep 5; rm -rf /var/lib/etcd; etcdutl
        snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd; mv /root/etcd.yaml /etc/kubernetes/manifests/'
  mistakes:
    - say: The snapshot is restored to a directory that etcd does not use
      run: kubesim ssh node-1 etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/restored
      misses: The Secret with
    - say: The objects are recreated by hand
      run: kubectl create namespace shop && kubectl create deployment shop -n shop --image=nginx:1.27
      misses: The Secret with
