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
      kubectl: apply -f manifests/
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [service/web, pod/customer, without-labels]
          mark: service/web
          title: A name and an address
          say: >-
            The **Service** `web` forwards requests to its **endpoints**, two web server Pods. It has a name and an
            address, the **cluster IP**.
        - show: [service/web, pod/customer, dns]
          mark: deployment/coredns
          title: CoreDNS
          say: >-
            **CoreDNS**, the cluster's DNS server, **resolves** (translates) Service names to cluster IPs. A
            **Deployment** keeps the CoreDNS Pods running.
          note: They are in kube-system, the **namespace** (group of objects) for system components.
        - mark: service/kube-dns
          title: The DNS Service
          say: Pods send their DNS queries to another Service, `kube-dns`. Its endpoints are the CoreDNS Pods.
        - see: client_request
          after: 6s
          mark: requests
          title: Two ways to connect
          say: >-
            The client Pod `customer` sends requests to the name `web`, and also to its cluster IP. Only the name needs
            a DNS query first.
    - at: 20s
      kubectl: scale deployment coredns -n kube-system --replicas=0
      stops:
        - see: deleted pod/coredns-*
          after: 0s
          mark: deployment/coredns
          title: CoreDNS is scaled to zero
          say: >-
            An administrator scales CoreDNS to zero **replicas**, or copies of the Pod. Both CoreDNS Pods are
            terminating.
          ask:
            question: What will kubectl get pods show for the client and the web servers?
            choices:
              - text: Unready web servers
                say: The web servers do not use DNS.
              - text: A restarting client
                say: A failed lookup does not stop its container.
              - text: Only ready Pods
                right: true
                say: No health check of these Pods depends on DNS.
        - after: 8s
          mark: service/kube-dns
          title: No DNS server
          say: The Service `kube-dns` has no endpoints, so every DNS query is rejected.
        - after: 6s
          mark: requests
          title: Only names fail
          say: >-
            Requests to the name `web` fail, because the client cannot look up its address. Requests to the cluster IP
            still succeed.
          ask:
            question: What forwards a request from a cluster IP to a Pod?
            choices:
              - text: A cache in CoreDNS
                say: A request to an IP address needs no DNS lookup.
              - text: Linux on the client's node
                right: true
                say: Every node has forwarding rules for each cluster IP. They do not depend on DNS.
              - text: The API server
                say: Traffic between Pods never passes through the API server.
        - mark: pod/*
          title: Every Pod looks healthy
          say: >-
            Pods {marked} are still ready, so `kubectl get pods` shows no problem. The missing Pods belong to another
            namespace, kube-system.
    - at: 40s
      kubectl: scale deployment coredns -n kube-system --replicas=2
      stops:
        - see: deployment.complete deployment/coredns
          after: 1s
          mark: service/kube-dns
          title: CoreDNS is back
          say: CoreDNS is scaled up again. Its new Pods become the endpoints of `kube-dns`.
        - after: 10s
          mark: requests
          title: Names resolve again
          say: Both kinds of request succeed. If a Service's name fails but its cluster IP works, check DNS.
  expect:
    - always:
        get: deployment/web
        where:
          status.availableReplicas: 2
      from: 10s
      say: the web servers stay ready throughout
