apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: who-eats-the-memory
spec:
  title: Who uses all that memory?
  question: |
    "The machine is fuller than it should be. Which Pod of the whole cluster really uses the most memory? Write its name
    into hungry.txt, and I will talk to its team. Do not end it."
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
      say: It still runs
  hints:
    - "`kubectl describe node` shows what Pods have reserved. What they use is another question."
    - "`kubectl top pods` answers it, for one namespace."
    - "`kubectl top pods -A --sort-by=memory`"
  script: kubectl top pods -A --sort-by=memory --no-headers | head -1 > hungry.txt
  because: |
    Requests are promises that the scheduler adds up; `kubectl top` shows what metrics-server measures. A Pod without a
    limit may use far more than it requests, and is among the first to be evicted when memory runs out.
  otherSolutions:
    - say: With its namespace
      run: echo lobby/greeter > hungry.txt
    - say: A sentence
      run: echo 'It is greeter, with 1400Mi.' > hungry.txt
  mistakes:
    - say: The first of one namespace
      run: kubectl top pods --sort-by=memory --no-headers | head -1 > hungry.txt
      misses: The file
    - say: The whole table
      run: kubectl top pods -A --sort-by=memory > hungry.txt
      misses: The file
