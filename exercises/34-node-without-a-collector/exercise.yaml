apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: node-without-a-collector
spec:
  title: The log collector is missing on one node
  tags: [DaemonSet, taint, toleration, NoSchedule]
  question: |
    "We run a log collector on every node with a DaemonSet, but we get no logs from gpu-1. `kubectl get daemonset` looks
    healthy, with 2 desired and 2 ready, but we have three nodes. Please run the collector on all three. gpu-1 is
    reserved for compute workloads and must stay reserved. Keep the collector's image and command."
  cluster:
    nodes:
      - {name: node-1}
      - {name: node-2}
      - name: gpu-1
        taints: [{key: reserved-for, value: calculations, effect: NoSchedule}]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: daemonset/log-collector
        where:
          status.desiredNumberScheduled: 3
          status.numberReady: 3
          status.updatedNumberScheduled: 3
      say: The collector is ready on all three nodes
    - always:
        get: node/gpu-1
        where:
          spec.taints[reserved-for].effect: {oneOf: [NoSchedule, NoExecute]}
      say: gpu-1 stayed reserved throughout
    - unchanged:
        get: daemonset/log-collector
        only:
          - spec.template.spec.containers[0].image
          - spec.template.spec.containers[0].command
          - spec.template.spec.containers[0].args
      say: The image and the command are unchanged
    - now:
        get: pods
        selector: app=log-collector
        where:
          spec.nodeName: gpu-1
          metadata.ownerReferences[0].kind: DaemonSet
      say: One of the collectors runs on gpu-1
  hints:
    - A DaemonSet runs one Pod on every eligible node. What is different about gpu-1?
    - "`kubectl describe node gpu-1` shows a taint."
    - A log collector belongs on every node, including reserved ones, so its Pods should tolerate every taint.
    - "A toleration with `operator: Exists` and no key matches all taints. Add it to the Pod template's spec."
  solution:
    - 'patch daemonset log-collector -p ''{"spec":{"template":{"spec":{"tolerations":[{"operator":"Exists"}]}}}}'''
  because: |
    The DaemonSet controller excludes nodes with taints that the Pod does not tolerate, so they are not counted in
    DESIRED. The actual state matches the desired state, and nothing reports a problem. You only notice by comparing
    DESIRED with the number of nodes.
  otherSolutions:
    - say: A toleration for just this taint
      run: >-
        kubectl patch daemonset/log-collector -p 'spec: {template: {spec: {tolerations: [{key: reserved-for, value:
        calculations, effect: NoSchedule}]}}}'
    - say: A toleration for every taint with this effect
      run: >-
        kubectl patch daemonset/log-collector -p 'spec: {template: {spec: {tolerations: [{operator: Exists, effect:
        NoSchedule}]}}}'
  mistakes:
    - say: The taint is removed
      run: kubectl taint nodes gpu-1 reserved-for-
      misses: gpu-1 stayed reserved
    - say: A toleration for another effect
      run: >-
        kubectl patch daemonset/log-collector -p 'spec: {template: {spec: {tolerations: [{operator: Exists, effect:
        NoExecute}]}}}'
      misses: The collector
