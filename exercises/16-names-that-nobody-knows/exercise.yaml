apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: names-that-nobody-knows
spec:
  title: Applications cannot resolve any hostname
  tags: [DNS, CoreDNS, Service, kube-system]
  question: |
    "Since noon, every application reports that it cannot resolve hostnames, although all Pods are Ready. The only
    change today was to save resources: we scaled down a few workloads that looked idle. You can test from the Pod
    customer: `kubectl exec customer -- curl -s http://shop`. Whatever you restore needs at least two replicas."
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
      say: The Pod customer gets a response from http://shop
    - now:
        get: deployment/coredns
        namespace: kube-system
        where:
          status.availableReplicas: {atLeast: 2}
      say: Name resolution does not depend on a single Pod
  hints:
    - Send a request to the cluster IP from `kubectl get service shop`. That works, so only name resolution is broken.
    - Pods send their DNS queries to the Service kube-dns. You can see it with `kubectl -n kube-system get services`.
    - kube-dns has no endpoints. Which Deployment in kube-system should run its Pods?
    - "`kubectl -n kube-system scale deployment coredns --replicas=2`"
  solution:
    - scale deployment/coredns -n kube-system --replicas=2
  because: |
    CoreDNS, the cluster's DNS server, runs as an ordinary Deployment. It uses few resources and can look idle, but
    every Pod depends on it to resolve Service names. With two replicas on different nodes, DNS survives a node failure.
  otherSolutions:
    - say: Three CoreDNS replicas
      run: "kubectl patch deployment coredns -n kube-system -p 'spec: {replicas: 3}'"
    - say: One replica, and an HPA with a minimum of two
      run: >-
        kubectl scale deployment/coredns -n kube-system --replicas=1 && kubectl autoscale deployment/coredns -n
        kube-system --min=2 --max=4
  mistakes:
    - say: A single CoreDNS replica
      run: kubectl scale deployment/coredns -n kube-system --replicas=1
      misses: Name resolution does
    - say: A restart of the Deployment, which still has zero replicas
      run: kubectl rollout restart deployment/coredns -n kube-system
      misses: The Pod customer
