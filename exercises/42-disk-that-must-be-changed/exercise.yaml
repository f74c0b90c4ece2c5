apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: disk-that-must-be-changed
spec:
  title: Find the node that runs a Pod
  tags: [Node, nodeName, hostIP, JSONPath, kubectl get]
  question: |
    "The disk of the node that runs `ledger-1` is failing. A technician is coming tomorrow and needs that node's name
    and IP address. Write both to the file machine.txt, and mention no other node. Do not disrupt the ledger: we are
    closing the financial year."
  cluster:
    nodes: 4
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - file:
        path: machine.txt
        contains:
          - {get: pod/ledger-1, field: spec.nodeName}
          - {get: pod/ledger-1, field: status.hostIP}
        lacks:
          - {get: nodes, field: metadata.name}
          - {get: nodes, field: "status.addresses[InternalIP].address"}
      say: The file contains the name and IP address of that node only
    - always:
        get: statefulset/ledger
        where:
          status.readyReplicas: 3
      say: All three ledger Pods stayed ready throughout
  hints:
    - "`kubectl get pods -o wide` has a NODE column."
    - "`kubectl get nodes -o wide` shows each node's address in the INTERNAL-IP column."
    - "`kubectl get pod ledger-1 -o jsonpath='{.spec.nodeName} {.status.hostIP}' > machine.txt`"
  files:
    machine.txt:
      - {get: pod/ledger-1, field: spec.nodeName}
      - {get: pod/ledger-1, field: status.hostIP}
  because: |
    When the scheduler binds a Pod to a node, `spec.nodeName` is set. The kubelet reports the node's address in
    `status.hostIP`. The number in the name of a StatefulSet's Pod is its ordinal index and is unrelated to the node:
    ledger-1 can run anywhere.
  otherSolutions:
    - say: A sentence
      run: >-
        kubectl get pod ledger-1 -o jsonpath='Please go to {.status.hostIP}. It is called {.spec.nodeName}.' >
        machine.txt
    - say: The table row for that node
      run: kubectl get node $(kubectl get pod ledger-1 -o jsonpath='{.spec.nodeName}') -o wide > machine.txt
  mistakes:
    - say: The table of all nodes
      run: kubectl get nodes -o wide > machine.txt
      misses: The file
    - say: A negation
      run: kubectl get pod ledger-1 -o jsonpath='not {.spec.nodeName}, not {.status.hostIP}' > machine.txt
      misses: The file
    - say: The IP address of the Pod
      run: kubectl get pod ledger-1 -o wide > machine.txt
      misses: The file
