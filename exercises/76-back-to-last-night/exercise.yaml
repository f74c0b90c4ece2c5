apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: back-to-last-night
spec:
  title: The namespace is gone, and there are no manifests
  question: |
    "I deleted the namespace shop. Yes, that one. Nobody has its manifests, nor the licence in its Secret. There is a
    snapshot of etcd from before, /var/backups/etcd.db on node-1, and all that came later may be lost. `kubesim ssh
    node-1` has sed, and no editor."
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
      say: Its licence is back
  hints:
    - >-
      A snapshot is not loaded into a running etcd. It becomes a new data directory: `etcdutl snapshot restore FILE
      --data-dir DIRECTORY`.
    - >-
      Then etcd has to start from there. /etc/kubernetes/manifests/etcd.yaml names a directory three times; which one is
      the machine's?
    - Change the `path` of the hostPath volume etcd-data to the new directory, and wait a minute.
  script:
    - kubesim ssh node-1 etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/restored
    - >-
      kubesim ssh node-1 "sed -i 's,path: /var/lib/etcd,path: /var/lib/restored,' /etc/kubernetes/manifests/etcd.yaml"
  because: |
    The whole cluster returns to the moment of the snapshot, and kubelets start what it says. kubesim restores all three
    members for you, as with --bump-revision; on a real cluster you restore each, with the apiservers stopped.
  otherSolutions:
    - say: All three places name the new directory
      run: >-
        kubesim ssh node-1 'etcdutl --data-dir=/var/lib/old snapshot restore /var/backups/etcd.db && sed -i
        s,/var/lib/etcd,/var/lib/old, /etc/kubernetes/manifests/etcd.yaml'
    - say: etcd is taken away, and finds other data in its old place
      run: >-
        kubesim ssh node-1 'mv /etc/kubernetes/manifests/etcd.yaml /root/; sleep 5; rm -rf /var/lib/etcd; etcdutl
        snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd; mv /root/etcd.yaml /etc/kubernetes/manifests/'
  mistakes:
    - say: Restored into a directory that etcd does not use
      run: kubesim ssh node-1 etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/restored
      misses: Its licence
    - say: Made again from memory
      run: kubectl create namespace shop && kubectl create deployment shop -n shop --image=nginx:1.27
      misses: Its licence
