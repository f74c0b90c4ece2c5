apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: name-from-next-door
spec:
  title: A Service name resolves only in staging
  tags: [DNS, ExternalName, Service, Namespace]
  question: |
    "The Pod kiosk calls http://prices. That works in staging, where both run in the same namespace. Here prices belongs
    to another team and runs in the namespace finance, and the kiosk cannot resolve it. The URL is compiled into the
    kiosk, and I cannot change it before Friday. Please make it work without running any additional Pods. Do not change
    the other team's Pod or Service."
  cluster:
    nodes: 2
    addons: [dns]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: kubectl exec kiosk -- curl -s http://prices/
        prints: {contains: Welcome to nginx}
      say: The kiosk gets a response from http://prices
    - request: {from: kiosk, to: "http://prices.finance/"}
      say: The Service in finance still responds at http://prices.finance
    - now:
        get: pods
        namespace: "*"
        where:
          metadata.namespace: {not: kube-system}
        count: {max: 2}
      say: No additional Pods are running
    - unchanged:
        - get: pods
          namespace: finance
        - get: services
          namespace: finance
      say: The Pod and the Service in finance are unchanged
  hints:
    - "From the kiosk, try `prices.finance`: `kubectl exec kiosk -- curl -s http://prices.finance`."
    - DNS resolves a short Service name in the Pod's own namespace, so you need a Service named `prices` there.
    - A selector only matches Pods in the Service's namespace. However, one type of Service is just a DNS alias.
    - "Create a Service `prices` in default, with `type: ExternalName` and
      `externalName: prices.finance.svc.cluster.local`."
  solution:
    - apply -f solution.yaml
  because: |
    An ExternalName Service is a CNAME record in the cluster DNS. It has no cluster IP and no endpoints. The kiosk looks
    up the short name and gets the address of the Service in finance. The HTTP Host header is still "prices", which some
    servers reject.
  otherSolutions:
    - say: An alias with a trailing dot
      run: sed s/cluster.local/cluster.local./ solution.yaml | kubectl apply -f -
    - say: The kiosk gets a DNS search domain for the other namespace
      run: >-
        kubectl delete pod kiosk --now && kubectl run kiosk --image=curlimages/curl:8.10.1
        --overrides='{"spec":{"dnsConfig":{"searches":["finance.svc.cluster.local"]}}}' --command -- sleep infinity
  mistakes:
    - say: A Service with a selector, which cannot match Pods in other namespaces
      run: kubectl create service clusterip prices --tcp=80
      misses: The kiosk
    - say: A copy under another label
      run: kubectl run prices --image=nginx:1.27 --port=80 --expose
      misses: No additional Pods
    - say: A copy in a third namespace
      run: >-
        kubectl create namespace copy && kubectl run prices -n copy --image=nginx:1.27 --port=80 --expose && kubectl
        create service externalname prices --external-name=prices.copy.svc.cluster.local
      misses: No additional Pods
