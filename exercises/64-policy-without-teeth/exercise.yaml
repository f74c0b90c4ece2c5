apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: policy-without-teeth
spec:
  title: A rule that refuses nothing
  question: |
    "In production no Deployment may have fewer than two replicas. I wrote a ValidatingAdmissionPolicy for that, and
    yesterday somebody made one with a single Pod all the same. In the sandbox people may do as they like."
  cluster:
    nodes: 1
  until: 10s
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: kubectl create deployment try -n production --image=nginx --dry-run=server
        succeeds: false
        prints: {contains: ValidatingAdmissionPolicy}
      say: One replica is refused in production
    - command:
        run: kubectl create deployment try -n production --image=nginx --replicas=2 --dry-run=server
      say: Two are accepted there
    - command:
        run: kubectl create deployment try -n sandbox --image=nginx --dry-run=server
      say: One is accepted in the sandbox
  hints:
    - >-
      A policy says what is right. Its binding says where, and what follows: `kubectl get
      validatingadmissionpolicybinding -o yaml`.
    - Two things are wrong in it. Compare its selector with `kubectl get namespaces --show-labels`.
    - "It must select `stage: prod`, and its validationActions must be Deny. Try it with `--dry-run=server`."
  solution: >-
    patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
    matchResources: {namespaceSelector: {matchLabels: {stage: prod}}}}'
  because: |
    Audit only writes into the audit log, and Warn tells the client; both are for trying a rule out. A rule that selects
    nothing looks just like one that everybody keeps, so try it with something that must fail.
  otherSolutions:
    - say: The namespace gets the label
      run: "sed 's/stage: prod}/stage: production}/; s/Audit/Deny, Audit/' start.yaml | kubectl apply -f -"
    - say: A second binding, by the namespace's name
      run: >-
        echo '{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name:
        strict}, spec: {policyName: two-replicas, validationActions: [Deny], matchResources: {namespaceSelector:
        {matchLabels: {kubernetes.io/metadata.name: production}}}}}' | kubectl apply -f -
  mistakes:
    - say: Only a warning
      run: "sed 's/stage: production/stage: prod/; s/Audit/Warn/' start.yaml | kubectl apply -f -"
      misses: One replica
    - say: Everywhere
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: null}'
      misses: One is accepted
