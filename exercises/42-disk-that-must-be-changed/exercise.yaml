apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: disk-that-must-be-changed
spec:
  title: Which machine does the technician need?
  question: |
    "The disk under `ledger-1` makes strange noises. A technician comes tomorrow, and she needs the name and the address of
    that machine. Write both into the file machine.txt. And do not disturb the ledger: it is the end of the year."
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
      say: The file has the name and the address of that machine, and of no other
    - always:
        get: statefulset/ledger
        where:
          status.readyReplicas: 3
      say: All three ledgers ran all the while
  hints:
    - "`kubectl get pods -o wide` has a column for the machine."
    - "`kubectl get nodes -o wide` has one for its address, INTERNAL-IP."
    - "`kubectl get pod ledger-1 -o jsonpath='{.spec.nodeName} {.status.hostIP}' > machine.txt`"
  files:
    machine.txt:
      - {get: pod/ledger-1, field: spec.nodeName}
      - {get: pod/ledger-1, field: status.hostIP}
  because: |
    The scheduler writes the machine's name into `spec.nodeName`, and the kubelet reports the address as `status.hostIP`. Names
    that end in a number say nothing about the machine: ledger-1 may be anywhere.
  otherSolutions:
    - say: A sentence
      run: >-
        kubectl get pod ledger-1 -o jsonpath='Please go to {.status.hostIP}. It is called {.spec.nodeName}.' >
        machine.txt
    - say: The row of that machine
      run: kubectl get node $(kubectl get pod ledger-1 -o jsonpath='{.spec.nodeName}') -o wide > machine.txt
  mistakes:
    - say: The table of all machines
      run: kubectl get nodes -o wide > machine.txt
      misses: The file
    - say: The address of the Pod
      run: kubectl get pod ledger-1 -o wide > machine.txt
      misses: The file
