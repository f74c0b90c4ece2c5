apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: door-closed-to-friends
spec:
  title: Requests to the stock service time out
  tags: [NetworkPolicy, podSelector, labels, ingress rules]
  question: |
    "After the audit we added a NetworkPolicy so that only the Pod web can reach the stock service. Now every request to
    it times out, including those from web. Please allow traffic from web again, and from no other client in any
    namespace. That includes Pods that are created later, so leave no rule that allows a label which web does not have.
    Do not change the stock service or the other Pods."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: web, to: stock}
      say: The Pod web gets a response from http://stock
    - isolated:
        pod: stock
        except:
          - pod: web
      points: 2
      say: No other client is admitted, from any namespace
    - unchanged:
        - get: service/stock
        - get: pod/stock
        - get: pod/visitor
        - get: pod/batch
        - get: pods
          namespace: partners
      say: The stock service and the other Pods are unchanged
  hints:
    - A refused connection fails immediately, while traffic that a NetworkPolicy drops times out. Start with
      `kubectl get networkpolicy`.
    - Run `kubectl describe networkpolicy stock`. Which Pods does it apply to, and which Pods does it allow traffic
      from?
    - It allows Pods with the label `role=frontend`. Compare that with `kubectl get pods --show-labels`.
    - Change the policy to allow `role=web`, or give the Pod web the label that the policy selects.
  solution:
    - label pod web role=frontend --overwrite
  because: |
    Once a NetworkPolicy with ingress rules selects a Pod, that Pod is isolated: it accepts only traffic that some
    policy allows. Policies select Pods by label, not by name, so a selector that matches no Pod allows no traffic.
  otherSolutions:
    - say: The policy is changed
      run: "sed 's/role: frontend/role: web/' start.yaml | kubectl apply -f -"
    - say: A new policy replaces the old one
      run: >-
        kubectl delete networkpolicy stock &&
        echo '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector:
        {matchLabels: {app: stock}}, ingress: [{from: [{podSelector: {matchLabels: {role: web}}}]}]}}' | kubectl apply
        -f -
  mistakes:
    - say: The policy allows web, and still allows the old label
      run: >-
        kubectl patch networkpolicy stock -p 'spec: {ingress: [{from: [{podSelector: {matchLabels: {role: frontend}}},
        {podSelector: {matchLabels: {role: web}}}]}]}'
      misses: No other client
    - say: The policy allows web, and also all of kube-system
      run: >-
        kubectl patch networkpolicy stock -p 'spec: {ingress: [{from: [{podSelector: {matchLabels: {role: web}}},
        {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]}]}'
      misses: No other client
    - say: Both the policy and the Pod visitor are deleted
      run: kubectl delete networkpolicy stock && kubectl delete pod visitor --wait=false
      misses: No other client
    - say: The policy allows all Pods but the visitor
      run: >-
        kubectl patch networkpolicy stock -p 'spec: {ingress: [{from: [{podSelector: {matchExpressions: [{key: role,
        operator: NotIn, values: [visitor]}]}}]}]}'
      misses: No other client
    - say: The policy allows the label in every namespace
      run: >-
        kubectl patch networkpolicy stock -p 'spec: {ingress: [{from: [{namespaceSelector: {}, podSelector:
        {matchLabels: {role: web}}}]}]}'
      misses: No other client
