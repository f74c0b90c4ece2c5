apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: name-from-next-door
spec:
  title: It works in staging
  question: |
    "The kiosk asks http://prices, and in staging that works, since both live in one namespace there. Here prices
    belongs to another team, in the namespace finance, and the kiosk cannot find it. The address is compiled into the
    kiosk; I cannot change that before Friday. Do not start any more Pods."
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
      say: The kiosk gets an answer from http://prices
    - request: {from: kiosk, to: "http://prices.finance/"}
      say: So does everybody who asks for the service in finance
    - now:
        get: pods
        namespace: "*"
        where:
          metadata.namespace: {not: kube-system}
        count: {max: 2}
      say: There is no second copy of it
  hints:
    - "From the kiosk, try `prices.finance`: `kubectl exec kiosk -- curl -s http://prices.finance`."
    - A short name is looked for in the Pod's own namespace. So there has to be a Service `prices` here.
    - A selector finds only Pods of its own namespace. But there is a type of Service that is nothing but another name.
    - "Make a Service `prices` in default, with `type: ExternalName` and `externalName:
      prices.finance.svc.cluster.local`."
  solution:
    - apply -f solution.yaml
  because: |
    An ExternalName is an alias in the cluster's DNS, with no address and no rules. The kiosk asks for the short name
    and is told the long one. What is asked for in HTTP is still "prices", which some servers mind.
  otherSolutions:
    - say: An alias with a dot at its end
      run: sed s/cluster.local/cluster.local./ solution.yaml | kubectl apply -f -
    - say: The kiosk also searches the other namespace
      run: >-
        kubectl delete pod kiosk --now && kubectl run kiosk --image=curlimages/curl:8.10.1
        --overrides='{"spec":{"dnsConfig":{"searches":["finance.svc.cluster.local"]}}}' --command -- sleep infinity
  mistakes:
    - say: A selector, which does not look into other namespaces
      run: kubectl create service clusterip prices --tcp=80
      misses: The kiosk
    - say: A copy under another label
      run: kubectl run prices --image=nginx:1.27 --port=80 --expose
      misses: There is no second
    - say: A copy in a third namespace
      run: >-
        kubectl create namespace copy && kubectl run prices -n copy --image=nginx:1.27 --port=80 --expose && kubectl
        create service externalname prices --external-name=prices.copy.svc.cluster.local
      misses: There is no
