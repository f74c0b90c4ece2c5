apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: webhook-that-is-gone
spec:
  title: No Pods can be created after an uninstall
  tags: [admission webhook, ValidatingWebhookConfiguration, failurePolicy, FailedCreate]
  question: |
    "We evaluated an image scanner, decided against it, and deleted its namespace. Since then, no Pod can be created in
    any namespace, and the Deployment news is missing both of its Pods. Please fix this for the whole cluster, including
    future namespaces and workloads. We still use the cost report tool, so do not change its configuration."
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
      say: The Deployment news is available
    - command:
        run: >-
          for namespace in $(kubectl get namespaces -o jsonpath='{.items[*].metadata.name}'); do
          kubectl run try -n $namespace --image=nginx --dry-run=server || exit 1; done
      say: Pods can be created in every namespace
    - unchanged:
        get: validatingwebhookconfiguration/cost-report
      say: The cost report's webhook is unchanged
    - now:
        get: validatingwebhookconfigurations
        where:
          webhooks:
            some:
              failurePolicy: Fail
              rules: {exists: true}
              anyOf:
                - namespaceSelector.matchExpressions: {every: {operator: {oneOf: [NotIn, DoesNotExist]}}}
                - objectSelector.matchExpressions: {every: {operator: {oneOf: [NotIn, DoesNotExist]}}}
        count: 0
      say: The fix is not a list of exemptions
  hints:
    - Run `kubectl run test --image=nginx`. The error shows what the API server failed to call.
    - "Admission webhooks are registered in cluster-scoped objects: `kubectl get validatingwebhookconfigurations`."
    - Delete the configuration image-scanner. The ReplicaSet controller retries after a backoff, or immediately after
      `kubectl rollout restart deployment/news`.
  solution:
    - delete validatingwebhookconfiguration image-scanner
    - rollout restart deployment/news
  because: |
    With failurePolicy Fail, the API server rejects a request if it cannot reach the admission webhook. A webhook
    configuration is cluster-scoped, so it remains when the webhook's namespace is deleted. Uninstall such tools with
    the method that installed them.
  otherSolutions:
    - say: failurePolicy is set to Ignore
      run: >-
        kubectl patch validatingwebhookconfiguration image-scanner -p 'webhooks: [{name: image-scanner.example.com,
        failurePolicy: Ignore}]'
    - say: The webhook matches no requests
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
    - say: Only the Pods of news are exempt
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
