apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: policy-without-teeth
spec:
  title: An admission policy rejects nothing
  tags: [ValidatingAdmissionPolicy, admission, validationActions, namespaceSelector, CEL]
  question: |
    "Deployments in the namespace production must have at least two replicas, both when they are created and when they
    are updated. Keep the Deployment api there. I wrote a ValidatingAdmissionPolicy for that, but yesterday a colleague
    created one with a single replica. Please make the policy work. It must not affect any other namespace, such as
    sandbox."
  cluster:
    nodes: 1
  until: 10s
  steps:
    - kubectl: apply -f start.yaml
    - at: 0s
      kubectl: create deployment api -n production --image=nginx:1.27 --replicas=2
  checkDurability: true
  expect:
    - command:
        run: >-
          kubectl create deployment try -n production --image=nginx --replicas=1 --dry-run=server ||
          kubectl create deployment try -n production --image=nginx --replicas=0 --dry-run=server
        succeeds: false
        prints: {contains: ValidatingAdmissionPolicy}
      say: Fewer than two replicas are rejected in production
    - command:
        run: >-
          kubectl create deployment try -n production --image=nginx --replicas=2 --dry-run=server &&
          kubectl create deployment try -n production --image=nginx --replicas=10 --dry-run=server
      say: Two or more replicas are accepted there
    - command:
        run: >-
          for namespace in $(kubectl get namespaces -o jsonpath='{.items[*].metadata.name}'); do
          [ $namespace = production ] || kubectl create deployment try -n $namespace --image=nginx --dry-run=server ||
          exit 1; done
      say: One replica is accepted in other namespaces, such as sandbox
    - command:
        run: "kubectl patch deployment api -n production -p 'spec: {replicas: 1}' --dry-run=server"
        succeeds: false
        prints: {contains: ValidatingAdmissionPolicy}
      say: An update of the Deployment api to one replica is rejected
  hints:
    - "A policy defines the validation. Its binding defines where it applies and what happens on a violation:
      `kubectl get validatingadmissionpolicybinding -o yaml`."
    - The binding has two mistakes. Compare its namespaceSelector with `kubectl get namespaces --show-labels`.
    - "The binding must select `stage: prod`, and its validationActions must include Deny. Test it with
      `--dry-run=server`."
  solution: >-
    patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
    matchResources: {namespaceSelector: {matchLabels: {stage: prod}}}}'
  because: |
    Only the action Deny rejects a request. Audit records the violation in the audit log, and Warn returns a warning to
    the client. A binding that matches no namespace causes no error, so always test a policy with a request that it
    should reject.
  otherSolutions:
    - say: The namespace gets the label
      run: "sed 's/stage: prod}/stage: production}/; s/Audit/Deny, Audit/' start.yaml | kubectl apply -f -"
    - say: A second binding that selects the namespace by name
      run: >-
        echo '{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name:
        strict}, spec: {policyName: two-replicas, validationActions: [Deny], matchResources: {namespaceSelector:
        {matchLabels: {kubernetes.io/metadata.name: production}}}}}' | kubectl apply -f -
    - say: The binding selects by expression
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: {namespaceSelector: {matchLabels: null, matchExpressions: [{key: stage, operator: In, values:
        [prod, production]}]}}}'
  mistakes:
    - say: Only a warning
      run: "sed 's/stage: production/stage: prod/; s/Audit/Warn/' start.yaml | kubectl apply -f -"
      misses: Fewer than two
    - say: The binding applies to every namespace
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: null}'
      misses: One replica is accepted
    - say: The binding selects every namespace but the sandbox
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: {namespaceSelector: {matchLabels: null, matchExpressions: [{key: kubernetes.io/metadata.name,
        operator: NotIn, values: [sandbox]}]}}}'
      misses: One replica is accepted
    - say: The policy rejects only exactly one replica
      run: >-
        sed 's/>= 2/!= 1/; s/Audit/Deny/; s/stage: production/stage: prod/' start.yaml | kubectl apply -f -
      misses: Fewer than two
