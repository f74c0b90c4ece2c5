apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: policy-without-teeth
spec:
  title: A rule that refuses nothing
  question: |
    "In production no Deployment may have fewer than two replicas. I wrote a ValidatingAdmissionPolicy for that, and
    yesterday somebody made one with a single Pod all the same. In the sandbox people may do as they like. The rule is
    only for production: it must not affect any other namespace."
  cluster:
    nodes: 1
  until: 10s
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: >-
          kubectl create deployment try -n production --image=nginx --replicas=1 --dry-run=server ||
          kubectl create deployment try -n production --image=nginx --replicas=0 --dry-run=server
        succeeds: false
        prints: {contains: ValidatingAdmissionPolicy}
      say: One replica or none is rejected in production
    - command:
        run: >-
          kubectl create deployment try -n production --image=nginx --replicas=2 --dry-run=server &&
          kubectl create deployment try -n production --image=nginx --replicas=10 --dry-run=server
      say: Two or more are accepted there
    - command:
        run: >-
          for namespace in $(kubectl get namespaces -o jsonpath='{.items[*].metadata.name}'); do
          [ $namespace = production ] || kubectl create deployment try -n $namespace --image=nginx --dry-run=server ||
          exit 1; done
      say: One is accepted in other namespaces, such as the sandbox
    - now:
        get: validatingadmissionpolicies
        where:
          spec.matchConstraints.resourceRules: {some: {operations: {contains: {oneOf: [UPDATE, "*"]}}}}
      say: The policy still applies to updates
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
    - say: The binding selects by expression
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: {namespaceSelector: {matchLabels: null, matchExpressions: [{key: stage, operator: In, values:
        [prod, production]}]}}}'
  mistakes:
    - say: Only a warning
      run: "sed 's/stage: production/stage: prod/; s/Audit/Warn/' start.yaml | kubectl apply -f -"
      misses: One replica
    - say: Everywhere
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: null}'
      misses: One is accepted
    - say: The binding selects every namespace but the sandbox
      run: >-
        kubectl patch validatingadmissionpolicybinding two-replicas --type=merge -p 'spec: {validationActions: [Deny],
        matchResources: {namespaceSelector: {matchLabels: null, matchExpressions: [{key: kubernetes.io/metadata.name,
        operator: NotIn, values: [sandbox]}]}}}'
      misses: One is accepted in other
    - say: The policy rejects only exactly one replica
      run: >-
        sed 's/>= 2/!= 1/; s/Audit/Deny/; s/stage: production/stage: prod/' start.yaml | kubectl apply -f -
      misses: One replica
