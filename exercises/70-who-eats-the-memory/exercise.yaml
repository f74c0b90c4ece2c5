apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: who-eats-the-memory
spec:
  title: Find the Pod that uses the most memory
  tags: [kubectl top, metrics-server, memory, requests]
  question: |
    "Memory usage on our node is higher than expected. Which Pod, across all namespaces, actually uses the most memory?
    Write only that Pod's name to hungry.txt, and I will talk to its team. Do not delete the Pod."
  cluster:
    nodes: 1
    addons: [metrics-server]
    images:
      example.com/ledger:1: {memory: 200Mi}
      example.com/encoder:1: {memory: 300Mi, cpu: 900m}
      example.com/greeter:1: {memory: 1400Mi}
  until: 2m
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - file:
        path: hungry.txt
        contains: greeter
        lacks: {get: pods, namespace: "*", field: metadata.name}
      say: The file names that Pod, and no other
    - always:
        get: pod/greeter
        namespace: lobby
        where:
          metadata.deletionTimestamp: {exists: false}
      say: The Pod is still running
  hints:
    - "`kubectl describe node` shows the Pods' requests, not their actual usage."
    - "`kubectl top pods` shows actual usage, by default for one namespace."
    - "`kubectl top pods -A --sort-by=memory`"
  script: kubectl top pods -A --sort-by=memory --no-headers | head -1 > hungry.txt
  because: |
    Requests are reservations that the scheduler uses to place Pods. `kubectl top` shows actual usage, collected by
    metrics-server. A Pod without a limit can use far more than it requests, and is then among the first that the
    kubelet evicts under memory pressure.
  otherSolutions:
    - say: The name with its namespace
      run: echo lobby/greeter > hungry.txt
    - say: A sentence
      run: echo 'It is greeter, with 1400Mi.' > hungry.txt
  mistakes:
    - say: The top Pod of only one namespace
      run: kubectl top pods --sort-by=memory --no-headers | head -1 > hungry.txt
      misses: The file
    - say: A negation
      run: echo not greeter > hungry.txt
      misses: The file
    - say: A longer name
      run: echo greeter-2 > hungry.txt
      misses: The file
    - say: The whole table
      run: kubectl top pods -A --sort-by=memory > hungry.txt
      misses: The file
