apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: single-replica-shop
spec:
  title: Service default/shop has no endpoint that answers for 5 min 59 s
  about: 'Found by `kubesim test app`. The sequence is: crash of node-3. The expectations describe the finding,
    so they are met for as long as the mistake exists.


    Change spec.replicas of Deployment default/shop. Run at least 2 replicas.'
  cluster:
    behavior: healthy
    defaultStorage: false
    nodes:
    - name: node-1
      cpu: '4'
      memory: 16Gi
      labels:
        topology.kubernetes.io/zone: zone-1
    - name: node-2
      cpu: '4'
      memory: 16Gi
      labels:
        topology.kubernetes.io/zone: zone-1
    - name: node-3
      cpu: '4'
      memory: 16Gi
      labels:
        topology.kubernetes.io/zone: zone-1
  until: 424s
  steps:
  - at: 0s
    say: The application is installed.
    kubectl: apply -f application.yaml
  - at: 37.25s
    say: node-3 is powered off.
    fault:
    - crash: node-3
  - at: 37.25s
    say: Service default/shop has no endpoint that answers for 5 min 59 s.
  - at: 396.25s
    say: node-3 is powered on.
    fault:
    - restart: node-3
  traffic:
  - name: clients
    to: shop.default:80
    at: 27.25s
    until: 405.808s
    rate: 1
    failed:
      min: 1
  origin:
    command: test app
    kubesim: 0.8.0
    kubernetes: v1.37
