apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: node-without-a-collector
spec:
  title: One machine writes no logs
  question: |
    "We collect logs on every machine, with a DaemonSet. From gpu-1 there are none, and `kubectl get daemonset` says
    that all is well: 2 wanted, 2 ready. But we have three machines! gpu-1 is reserved for calculations; that has to
    stay so."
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
      say: The collector is ready on all three machines
    - always:
        get: node/gpu-1
        where:
          spec.taints[reserved-for].effect: {oneOf: [NoSchedule, NoExecute]}
      say: gpu-1 was reserved all the while
  hints:
    - A DaemonSet wants a Pod on every node on which its Pod may run. What is different about gpu-1?
    - "`kubectl describe node gpu-1` shows a taint."
    - Collectors belong on every machine, whatever it is reserved for. So their Pods have to tolerate every taint.
    - "A toleration with `operator: Exists` and no key tolerates all. It goes into the template's spec."
  solution:
    - 'patch daemonset log-collector -p ''{"spec":{"template":{"spec":{"tolerations":[{"operator":"Exists"}]}}}}'''
  because: |
    A node that the Pod does not tolerate is not counted among those wanted. So nothing is missing, as far as the
    DaemonSet knows, and only who counts the machines notices.
  otherSolutions:
    - say: A toleration for just this taint
      run: >-
        kubectl patch daemonset/log-collector -p 'spec: {template: {spec: {tolerations: [{key: reserved-for, value:
        calculations, effect: NoSchedule}]}}}'
    - say: One for every taint of this effect
      run: >-
        kubectl patch daemonset/log-collector -p 'spec: {template: {spec: {tolerations: [{operator: Exists, effect:
        NoSchedule}]}}}'
  mistakes:
    - say: The taint is taken away
      run: kubectl taint nodes gpu-1 reserved-for-
      misses: gpu-1 was
    - say: A toleration for another effect
      run: >-
        kubectl patch daemonset/log-collector -p 'spec: {template: {spec: {tolerations: [{operator: Exists, effect:
        NoExecute}]}}}'
      misses: The collector
