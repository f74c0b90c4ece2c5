apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: way-out-that-forgets-the-names
spec:
  title: The way to the bank is open, and still closed
  question: |
    "Security wants the till to talk to the bank service and to nobody else. I wrote that policy, and now the till does
    not reach the bank either: `could not resolve host`. Without the policy everything works. It has to stay, though."
  cluster:
    nodes: 2
    addons: [dns]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: till, to: bank}
      say: The till gets an answer from http://bank
    - request: {from: till, to: news, answered: false}
      say: It gets none from http://news
    - request: {from: bank, to: news}
      say: Others still do
    - request: {from: default/till, to: "pod/ads:80", namespace: marketing, answered: false}
      say: The till reaches no Pod of another application's namespace
    - now:
        get: pod/ads
        namespace: marketing
        where:
          status.phase: Running
      say: The Pod ads in marketing still runs
  hints:
    - The error is about a name, not about a connection. Whom does a Pod ask for names?
    - "`kubectl describe networkpolicy till` lists where the till may go. Is that one among them?"
    - The name servers are Pods in kube-system with the label k8s-app=kube-dns, at port 53 over UDP and TCP.
    - Add a second entry under `egress` that allows port 53, to those Pods or to everybody.
  solution:
    - apply -f solution.yaml
  because: |
    Before a program connects to a name it asks for the address, and that is a connection, too. Whoever limits the way
    out of a Pod has to allow the name servers, or must do without names.
  otherSolutions:
    - say: Port 53 anywhere
      run: >-
        kubectl patch networkpolicy till --type=json -p
        '[{"op":"add","path":"/spec/egress/-","value":{"ports":[{"port":53,"protocol":"UDP"}]}}]'
    - say: A second policy for the name servers
      run: >-
        echo '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: names}, spec: {podSelector:
        {matchLabels: {app: till}}, policyTypes: [Egress], egress: [{to: [{namespaceSelector: {}, podSelector:
        {matchLabels: {k8s-app: kube-dns}}}]}]}}' | kubectl apply -f -
  mistakes:
    - say: Port 53, but only TCP
      run: >-
        kubectl patch networkpolicy till --type=json -p
        '[{"op":"add","path":"/spec/egress/-","value":{"ports":[{"port":53}]}}]'
      misses: The till gets
    - say: The policy is deleted, and the news, too
      run: kubectl delete networkpolicy/till service/news
      misses: Others
    - say: The policy allows all other namespaces
      run: >-
        kubectl patch networkpolicy till --type=json -p '[{"op": "add", "path": "/spec/egress/-", "value": {"to":
        [{"namespaceSelector": {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn",
        "values": ["default"]}]}}]}}]'
      misses: The till reaches
