apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: lab
spec:
  title: Saved actions on the cluster lab
  seed: 670156518
  cluster:
    addons:
    - default-storageclass
    - dns
    - metrics-server
    - shared-storage
    - storage-provisioner
    extraConfig:
      metrics-server.metric-resolution: 20s
    nodes:
    - name: node-1
  until: 57.9s
  steps:
  - at: 12.8s
    kubectl: apply -f steps/01-web.yaml
  expect:
  - eventually:
      get: deployment/web
      where:
        status.readyReplicas: 1
    say: Deployment web has 1 ready Pod
    from: 57.9s
  origin:
    command: scenarios save
    kubesim: 0.8.0
    kubernetes: v1.37
