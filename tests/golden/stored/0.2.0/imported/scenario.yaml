apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: imported
spec:
  title: 'An imported cluster: 2 nodes, 6 objects'
  about: Imported by `kubesim import`; Secrets are empty.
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
      images:
      - gcr.io/k8s-minikube/storage-provisioner:v5
      - registry.k8s.io/etcd:3.6.8-0
      - registry.k8s.io/kube-apiserver:v1.36.2
      - registry.k8s.io/kube-controller-manager:v1.36.2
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
      images:
      - docker.io/library/nginx:latest
      - registry.k8s.io/pause:3.10.2
  until: 69s
  steps:
  - at: 0s
    kubectl:
    - create -f manifests/10-cluster.yaml
  - at: 5s
    kubectl:
    - create -f manifests/30-pods.yaml
  - at: 6s
    kubectl:
    - create -f manifests/40-replica-sets.yaml
  - at: 7s
    kubectl:
    - create -f manifests/50-workloads.yaml
  - at: 8s
    kubectl:
    - create -f manifests/60-policies.yaml
