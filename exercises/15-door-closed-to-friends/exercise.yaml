apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: door-closed-to-friends
spec:
  title: Since the audit, the web cannot reach the stock
  question: |
    "After the audit somebody wrote a NetworkPolicy for the stock service: only the web may ask it. Now nobody can, the
    web included: its requests just time out. Open the door for the web again, and only for the web."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: web, to: stock}
      say: The web gets an answer from http://stock
    - request: {from: visitor, to: stock, answered: false}
      say: A visitor gets none
    - request: {from: batch, to: stock, answered: false}
      say: Other Pods get none
    - request: {from: partners/web, to: stock.default, answered: false}
      say: Pods of other namespaces get none, whatever their labels
  hints:
    - A connection that is refused comes back at once; one that a policy drops times out. `kubectl get networkpolicy`.
    - "`kubectl describe networkpolicy stock`: whom does it select, and whom does it let in?"
    - It lets in Pods with the label `role=frontend`. `kubectl get pods --show-labels`
    - Change the policy to `role=web`, or give the Pod web the label that the policy wants.
  solution:
    - label pod web role=frontend --overwrite
  because: |
    Once a policy selects a Pod, only what some policy allows reaches it. Policies know Pods by labels and not by names,
    and a label that nobody bears lets nobody in.
  otherSolutions:
    - say: The policy is changed
      run: "sed 's/role: frontend/role: web/' start.yaml | kubectl apply -f -"
    - say: A second policy
      run: >-
        echo '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector:
        {matchLabels: {app: stock}}, ingress: [{from: [{podSelector: {matchLabels: {role: web}}}]}]}}' | kubectl apply
        -f -
  mistakes:
    - say: The policy is deleted
      run: kubectl delete networkpolicy stock
      misses: A visitor
    - say: The policy is deleted, and the visitor, too
      run: kubectl delete networkpolicy stock && kubectl delete pod visitor --wait=false
      misses: A visitor
    - say: The policy allows all Pods but the visitor
      run: >-
        kubectl patch networkpolicy stock -p 'spec: {ingress: [{from: [{podSelector: {matchExpressions: [{key: role,
        operator: NotIn, values: [visitor]}]}}]}]}'
      misses: Other Pods
    - say: The policy allows the label in every namespace
      run: >-
        kubectl patch networkpolicy stock -p 'spec: {ingress: [{from: [{namespaceSelector: {}, podSelector:
        {matchLabels: {role: web}}}]}]}'
      misses: Pods of other
