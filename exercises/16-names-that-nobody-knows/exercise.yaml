apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: names-that-nobody-knows
spec:
  title: Everything runs, and nothing works
  question: |
    "Since noon every program says that it does not know the host it talks to. All Pods are green! The only thing that
    anybody did today was to save resources: a few things that `did nothing all day` were scaled down. Try it from the
    Pod customer: `kubectl exec customer -- curl -s http://shop`. Whatever you bring back needs at least two replicas."
  cluster:
    nodes: 2
    addons: [dns]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
    - at: 30s
      kubectl: scale deployment/coredns -n kube-system --replicas=0
  checkDurability: true
  expect:
    - request: {from: customer, to: shop}
      say: The customer gets an answer from http://shop
    - now:
        get: deployment/coredns
        namespace: kube-system
        where:
          status.availableReplicas: {atLeast: 2}
      say: The names of the cluster do not depend on a single Pod
  hints:
    - Ask the Service by its address, from `kubectl get service shop`. That works, so what is missing is the name.
    - Who answers questions for names? `kubectl -n kube-system get services` lists kube-dns.
    - kube-dns has no endpoints. Which Deployment in kube-system should run its Pods?
    - "`kubectl -n kube-system scale deployment coredns --replicas=2`"
  solution:
    - scale deployment/coredns -n kube-system --replicas=2
  because: |
    CoreDNS is a Deployment like any other, and every Pod asks it for every name. It is idle until somebody asks, which
    is all the time. Two Pods on two nodes outlive the loss of one.
  otherSolutions:
    - say: Three name servers
      run: "kubectl patch deployment coredns -n kube-system -p 'spec: {replicas: 3}'"
    - say: One name server, and an autoscaler that wants two
      run: >-
        kubectl scale deployment/coredns -n kube-system --replicas=1 && kubectl autoscale deployment/coredns -n
        kube-system --min=2 --max=4
  mistakes:
    - say: A single name server
      run: kubectl scale deployment/coredns -n kube-system --replicas=1
      misses: The names
    - say: A restart of no Pods
      run: kubectl rollout restart deployment/coredns -n kube-system
      misses: The customer
