apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: imported
spec:
  title: 'An imported cluster: 2 nodes, 4 objects'
  about: 'Imported by `kubesim import`; Secrets are placeholders.


    node-2 was not Ready, so it is powered off'
  cluster:
    nodes:
    - name: node-1
      cpu: '2'
      memory: 4Gi
      pods: 110
      disk: 61255492Ki
      allocatable:
        ephemeral-storage: '56453061334'
        memory: 3996Mi
      labels:
        kubesim.dev/kube-proxy: 'true'
      images:
      - docker.io/library/nginx:1.27
      - example.com/job:1
      - gcr.io/k8s-minikube/storage-provisioner:v5
      - registry.k8s.io/coredns/coredns:v1.14.2
      - registry.k8s.io/etcd:3.6.8-0
      - registry.k8s.io/kube-apiserver:v1.36.2
      - registry.k8s.io/kube-controller-manager:v1.36.2
      - registry.k8s.io/kube-proxy:v1.36.2
      - registry.k8s.io/kube-scheduler:v1.36.2
      - registry.k8s.io/pause:3.10.2
    - name: node-2
      cpu: '2'
      memory: 4Gi
      pods: 110
      disk: 61255492Ki
      allocatable:
        ephemeral-storage: '56453061334'
        memory: 3996Mi
      labels:
        kubesim.dev/kube-proxy: 'true'
      images:
      - docker.io/library/nginx:1.27
      - example.com/job:1
      - registry.k8s.io/coredns/coredns:v1.14.2
      - registry.k8s.io/kube-proxy:v1.36.2
      - registry.k8s.io/pause:3.10.2
    defaultStorage: true
  until: 68s
  steps:
  - at: 0s
    fault:
      crash: node-2
  - at: 0s
    kubectl:
    - patch node node-2 --subresource=status -p '{"status":{"conditions":[{"type":"Ready","status":"Unknown","reason":"Imported","message":"The
      imported Node had this status."}]}}'
  - at: 5s
    kubectl:
    - create -f manifests/30-pods.yaml
  - at: 6s
    kubectl:
    - create -f manifests/40-replica-sets.yaml
  - at: 7s
    kubectl:
    - create -f manifests/50-workloads.yaml
