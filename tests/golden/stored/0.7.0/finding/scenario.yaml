apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: outage-shop
spec:
  title: Service default/shop has no endpoint that answers for 12 s
  about: 'Found by `kubesim test app`. The sequence is: rollout. The expectations describe the finding, so they
    are met for as long as the mistake exists.


    Change spec.strategy.type of Deployment default/shop. Use RollingUpdate. Recreate deletes all Pods before it
    creates new ones.'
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
    addons:
    - network-disk
  until: 82s
  steps:
  - at: 0s
    say: The application is installed.
    kubectl: apply -f application.yaml
  - at: 42.25s
    say: A rollout replaces the Pods, as any change of a Pod template would.
    kubectl:
    - rollout restart deployment/shop -n default
  - at: 42.35s
    say: Service default/shop has no endpoint that answers for 12 s.
  traffic:
  - name: clients
    to: shop.default:80
    at: 32.35s
    until: 64.094s
    rate: 1
    failed:
      min: 1
