apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: machine-for-one-purpose
spec:
  title: The new machine stands idle
  question: |
    "We bought a big machine for the nightly forecast, and the forecast is Pending, with that machine idle! It is called
    big-1, and it is reserved: nothing else may run there, now or later. The forecast needs its eight CPUs."
  cluster:
    nodes:
      - {name: node-1, cpu: 2}
      - name: big-1
        cpu: 16
        memory: 64Gi
        taints: [{key: reserved-for, value: forecast, effect: NoSchedule}]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: pods
        selector: app=forecast
        where:
          spec.nodeName: big-1
          status.phase: Running
          metadata.deletionTimestamp: {exists: false}
          metadata.ownerReferences[0].kind: ReplicaSet
        count: 1
      say: The forecast runs on big-1
    - now:
        get: deployment/forecast
        where:
          spec.template.spec.containers[0].resources.requests.cpu: {atLeast: 8}
      say: It still asks for eight CPUs
    - always:
        get: node/big-1
        where:
          spec.taints[reserved-for].effect: {oneOf: [NoSchedule, NoExecute]}
      say: big-1 was reserved all the while
  hints:
    - "`kubectl describe pod` ends with one line in which the scheduler says of each node why not."
    - A taint keeps Pods away from a node. `kubectl describe node big-1` shows it.
    - Do not take the taint away. A Pod can say that it does not mind it, which is called a toleration.
    - "Add to the template's spec: `tolerations: [{key: reserved-for, operator: Equal, value: forecast, effect:
      NoSchedule}]`."
  solution:
    - patch deployment forecast -p '{"spec":{"template":{"spec":{"tolerations":[{"key":"reserved-for","operator":"Equal","value":"forecast","effect":"NoSchedule"}]}}}}'
  because: |
    A taint says "not here", a toleration "I may". It does not draw the Pod to that node: this one goes there since it
    fits nowhere else. To draw it there as well, add a nodeSelector.
  otherSolutions:
    - say: A toleration for the key alone
      run: >-
        kubectl patch deployment/forecast -p 'spec: {template: {spec: {tolerations: [{key: reserved-for, operator:
        Exists}]}}}'
    - say: The Pod names its node, so no scheduler is asked
      run: "kubectl patch deployment/forecast -p 'spec: {template: {spec: {nodeName: big-1}}}'"
  mistakes:
    - say: The taint is taken away
      run: kubectl taint nodes big-1 reserved-for-
      misses: big-1 was
    - say: A nodeSelector without a toleration
      run: >-
        kubectl patch deployment/forecast -p 'spec: {template: {spec: {nodeSelector: {kubernetes.io/hostname: big-1}}}}'
      misses: The forecast
