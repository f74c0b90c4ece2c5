apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: setting-that-nobody-sees
spec:
  title: The sale is over, and the shop does not know
  question: |
    "I set DISCOUNT to 0 in the ConfigMap prices, and the checkout still gives 50 percent! Every minute costs money. But
    do not close the checkout for it, and keep the number in the ConfigMap."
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
      say: No Pod of the checkout gives a discount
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
      say: The checkout was open all the while
  hints:
    - Compare the ConfigMap with `kubectl exec deployment/checkout -- printenv DISCOUNT`.
    - A process gets its environment when it starts, and a changed ConfigMap starts nothing.
    - "`kubectl rollout restart deployment/checkout` replaces the Pods one by one."
  solution: rollout restart deployment/checkout
  because: |
    Variables are copied into a container once. Only a changed template starts a rollout, which is why Kustomize puts a
    hash into the names of ConfigMaps, and Helm charts put one into an annotation.
  otherSolutions:
    - say: One Pod after the other is deleted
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
      misses: No Pod
    - say: All Pods at once
      run: kubectl delete pods -l app=checkout
      misses: The checkout was
    - say: The number is written into the Deployment
      run: kubectl set env deployment/checkout DISCOUNT=0
      misses: The discount comes
    - say: The number is moved to a Secret
      run: >-
        kubectl create secret generic prices --from-literal=DISCOUNT=0 && kubectl set env deployment/checkout
        --from=secret/prices
      misses: The discount comes
