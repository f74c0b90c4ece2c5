apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: imported
spec:
  title: 'An imported cluster: 1 node, 4 objects'
  about: Imported by `kubesim import`; Secrets are placeholders.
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
      - docker.io/library/busybox:1.37
      - docker.io/library/nginx:1.27
      - gcr.io/k8s-minikube/storage-provisioner:v5
      - registry.k8s.io/coredns/coredns:v1.14.6
      - registry.k8s.io/etcd:3.7.0-0
      - registry.k8s.io/kube-apiserver:v1.37.0
      - registry.k8s.io/kube-controller-manager:v1.37.0
      - registry.k8s.io/kube-proxy:v1.37.0
      - registry.k8s.io/kube-scheduler:v1.37.0
      - registry.k8s.io/metrics-server/metrics-server:v0.8.0
      - registry.k8s.io/pause:3.10.2
    defaultStorage: true
  until: 66s
  steps:
  - at: 0s
    kubectl:
    - create -f manifests/20-config.yaml
  - at: 5s
    kubectl:
    - create -f manifests/30-pods.yaml
  origin:
    command: import
    kubesim: 0.8.0
    kubernetes: v1.37
