apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: webhook-that-is-gone
spec:
  title: Since the clean-up no Pod can be made
  question: |
    "We tried an image scanner, did not like it, and deleted its namespace. Since then no new Pod appears anywhere; the
    news are waiting for two. The cost report is another matter: we do use that one."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
    - at: 40s
      kubectl: create deployment news --image=nginx:1.27 --replicas=2
  checkDurability: true
  expect:
    - now:
        get: deployment/news
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
      say: The news are available
    - command:
        run: >-
          for namespace in $(kubectl get namespaces -o jsonpath='{.items[*].metadata.name}'); do
          kubectl run try -n $namespace --image=nginx --dry-run=server || exit 1; done
      say: Pods can be created in every namespace
    - now:
        get: validatingwebhookconfiguration/cost-report
        where:
          metadata.generation: 1
      say: The cost report's webhook is unchanged
  hints:
    - Try `kubectl run test --image=nginx`, and read whom the apiserver could not reach.
    - "What tells the apiserver to ask belongs to no namespace: `kubectl get validatingwebhookconfigurations`."
    - >-
      Delete the configuration image-scanner. The ReplicaSet tries again after a while, or at once after a `rollout
      restart`.
  solution:
    - delete validatingwebhookconfiguration image-scanner
    - rollout restart deployment/news
  because: |
    With failurePolicy Fail, a webhook that does not answer says no. Its configuration is not part of any namespace, so
    it outlives the program. Uninstall such tools the way they were installed.
  otherSolutions:
    - say: Its silence is ignored
      run: >-
        kubectl patch validatingwebhookconfiguration image-scanner -p 'webhooks: [{name: image-scanner.example.com,
        failurePolicy: Ignore}]'
    - say: It is asked about nothing
      run: >-
        kubectl patch validatingwebhookconfiguration image-scanner --type=json -p
        '[{"op":"remove","path":"/webhooks/0/rules"}]'
    - say: A match condition that is never true
      run: >-
        kubectl patch validatingwebhookconfiguration image-scanner -p 'webhooks: [{name: image-scanner.example.com,
        matchConditions: [{name: never, expression: "false"}]}]' && kubectl rollout restart deployment/news
  mistakes:
    - say: All webhooks are deleted
      run: kubectl delete validatingwebhookconfigurations --all
      misses: The cost report
    - say: An exception for the news only
      run: >-
        kubectl patch validatingwebhookconfiguration image-scanner -p 'webhooks: [{name: image-scanner.example.com,
        objectSelector: {matchExpressions: [{key: app, operator: NotIn, values: [news]}]}}]'
      misses: Pods can
    - say: Only the namespace default is exempt
      run: >-
        kubectl patch validatingwebhookconfiguration image-scanner -p 'webhooks: [{name: image-scanner.example.com,
        namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values:
        [default]}]}}]' && kubectl rollout restart deployment/news
      misses: Pods can
    - say: The cost report's rules are removed, too
      run: >-
        kubectl delete validatingwebhookconfiguration image-scanner && kubectl rollout restart deployment/news &&
        kubectl patch validatingwebhookconfiguration cost-report -p 'webhooks: [{name: cost-report.example.com, rules:
        []}]'
      misses: The cost report
