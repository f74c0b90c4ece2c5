apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: way-out-that-forgets-the-names
spec:
  title: An egress policy blocks an allowed destination
  tags: [NetworkPolicy, egress, DNS, CoreDNS]
  question: |
    "The security team wants the Pod till to reach the bank service and no other application, in any namespace or
    outside the cluster. I wrote a NetworkPolicy for that, and now till cannot reach the bank either:
    `could not resolve host`. Everything works without the policy, but the restriction has to stay. Other Pods must not
    be affected."
  cluster:
    nodes: 2
    addons: [dns]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: till, to: bank}
      say: The Pod till gets a response from http://bank
    - isolated:
        pod: till
        direction: Egress
        except:
          - pod: bank
          - {namespace: "*", selector: k8s-app=kube-dns}
          - {namespace: "*", ports: [53]}
      points: 3
      say: It cannot reach any other application
    - request: {from: bank, to: news}
      say: Other Pods can still reach http://news
  hints:
    - The error is about name resolution, not about the connection to the bank. Where does a Pod send DNS queries?
    - "`kubectl describe networkpolicy till` lists the allowed destinations. Is the DNS server one of them?"
    - The DNS servers are Pods in kube-system with the label k8s-app=kube-dns. They listen on port 53, over UDP and TCP.
    - Add a second rule under `egress` that allows port 53, to those Pods or to any destination.
  solution:
    - apply -f solution.yaml
  because: |
    Before a client connects to a hostname, it sends a DNS query, which is also egress traffic. A NetworkPolicy that
    restricts egress must allow DNS explicitly, or the Pod cannot resolve any name.
  otherSolutions:
    - say: Port 53 to any destination
      run: >-
        kubectl patch networkpolicy till --type=json -p
        '[{"op":"add","path":"/spec/egress/-","value":{"ports":[{"port":53,"protocol":"UDP"}]}}]'
    - say: A second policy for DNS
      run: >-
        echo '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: names}, spec: {podSelector:
        {matchLabels: {app: till}}, policyTypes: [Egress], egress: [{to: [{namespaceSelector: {}, podSelector:
        {matchLabels: {k8s-app: kube-dns}}}]}]}}' | kubectl apply -f -
  mistakes:
    - say: Port 53, but only TCP
      run: >-
        kubectl patch networkpolicy till --type=json -p
        '[{"op":"add","path":"/spec/egress/-","value":{"ports":[{"port":53}]}}]'
      misses: The Pod till gets
    - say: Both the policy and the Service news are deleted
      run: kubectl delete networkpolicy/till service/news
      misses: Other Pods can
    - say: The policy allows all other namespaces
      run: >-
        kubectl patch networkpolicy till --type=json -p '[{"op": "add", "path": "/spec/egress/-", "value": {"to":
        [{"namespaceSelector": {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn",
        "values": ["default"]}]}}]}}]'
      misses: It cannot reach
