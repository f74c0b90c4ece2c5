apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: setting-that-nobody-sees
spec:
  title: A ConfigMap change has no effect
  tags: [ConfigMap, environment variables, rollout restart, Deployment]
  question: |
    "I set DISCOUNT to 0 in the ConfigMap prices, but the checkout still gives a 50 percent discount, and we are losing
    money. Please get the new value into all of its Pods. The checkout must stay available throughout, and the value
    must still come from a ConfigMap."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
    - at: 30s
      kubectl: patch configmap prices -p '{"data":{"DISCOUNT":"0"}}'
  checkDurability: true
  expect:
    - command:
        run: for pod in $(kubectl get pods -l app=checkout -o name); do kubectl exec $pod -- printenv DISCOUNT; done
        prints: {matches: ^0(\s+0)+$}
      say: No checkout Pod gives a discount
    - now:
        get: deployment/checkout
        where:
          anyOf:
            - spec.template.spec.containers[0].env[DISCOUNT].valueFrom.configMapKeyRef: {exists: true}
            - spec.template.spec.containers[0].env[DISCOUNT]: {exists: false}
              spec.template.spec.containers[0].envFrom: {every: {configMapRef: {exists: true}}}
      say: The discount comes from a ConfigMap
    - always:
        get: deployment/checkout
        where:
          status.availableReplicas: {atLeast: 1}
      say: The checkout stayed available throughout
  hints:
    - Compare the ConfigMap with `kubectl exec deployment/checkout -- printenv DISCOUNT`.
    - Environment variables are set when a container starts, and changing a ConfigMap does not restart containers.
    - "`kubectl rollout restart deployment/checkout` replaces the Pods one by one."
  solution: rollout restart deployment/checkout
  because: |
    The kubelet reads environment variables from a ConfigMap only when it starts a container, and only a change to the
    Pod template triggers a rollout. That is why Kustomize appends a content hash to the names of generated ConfigMaps,
    and why many Helm charts put a checksum in a Pod annotation.
  otherSolutions:
    - say: The Pods are deleted one at a time
      run: for pod in $(kubectl get pods -o name); do kubectl delete $pod; sleep 10; done
    - say: A ConfigMap with a new name
      run: >-
        kubectl create configmap prices-2 --from-literal=DISCOUNT=0 && kubectl patch deployment/checkout -p 'spec:
        {template: {spec: {containers: [{name: checkout, envFrom: [{configMapRef: {name: prices-2}}]}]}}}'
    - say: The variable is taken from the ConfigMap by key
      run: kubectl set env deployment/checkout --from=configmap/prices
  mistakes:
    - say: Only one Pod is replaced
      run: kubectl delete $(kubectl get pods -o name | head -1)
      misses: No checkout Pod
    - say: All Pods are deleted at once
      run: kubectl delete pods -l app=checkout
      misses: The checkout stayed
    - say: The value is hard-coded in the Deployment
      run: kubectl set env deployment/checkout DISCOUNT=0
      misses: The discount comes
    - say: The value is moved to a Secret
      run: >-
        kubectl create secret generic prices --from-literal=DISCOUNT=0 && kubectl set env deployment/checkout
        --from=secret/prices
      misses: The discount comes
