apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: dns-down
spec:
  title: "CoreDNS outage: Service names stop resolving"
  tags: [DNS, CoreDNS, Service, ClusterIP, ndots]
  about: |
    CoreDNS, the cluster's DNS server, runs as an ordinary Deployment. When it is scaled to zero, application Pods keep
    running and their Services keep their endpoints, but names no longer resolve. Clients that use an IP address are not
    affected.
  seed: 1
  cluster:
    nodes: 2
    addons: [dns]
  until: 80s
  traffic:
    - name: by-name
      from: pod/customer
      to: http://web/
      at: 10s
      rate: 2
      failed: {min: 30, max: 50}
    - name: by-address
      from: pod/customer
      to: http://10.96.50.50/
      at: 10s
      rate: 2
      failed: {max: 0}
  steps:
    - at: 0s
      say: You create a web server, a Service with a fixed cluster IP, and a client Pod named customer.
      kubectl: apply -f manifests/
    - at: 20s
      say: An administrator scales CoreDNS to zero replicas.
      kubectl: scale deployment coredns -n kube-system --replicas=0
      ask:
        - question: What will kubectl get pods show in the client's namespace?
          choices:
            - text: The web servers become unready
              say: The web servers do not use DNS.
            - text: The client Pod keeps restarting
              say: A failed lookup does not stop its container.
            - text: All Pods are Running and ready
              right: true
              say: None of the probes here depends on DNS.
        - question: Requests to the cluster IP of the Service still work. What routes them to a Pod?
          after: 15s
          choices:
            - text: A cache in CoreDNS
              say: A request to an IP address needs no DNS lookup.
            - text: The kernel of the client's node
              right: true
              say: It applies the rules that kube-proxy installed. DNS only resolves the name to the cluster IP.
            - text: The API server
              say: Traffic between Pods never passes through the API server.
    - at: 40s
      say: CoreDNS is scaled back to two replicas.
      kubectl: scale deployment coredns -n kube-system --replicas=2
  expect:
    - always:
        get: deployment/web
        where:
          status.availableReplicas: 2
      from: 10s
      say: the web servers stay ready throughout
