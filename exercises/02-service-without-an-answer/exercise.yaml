apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: service-without-an-answer
spec:
  title: The shop runs, and nobody can reach it
  question: |
    "All Pods of the shop are green, but whoever calls http://shop gets `connection refused`. I only tidied up a few
    labels yesterday. There is a Pod called customer from which you can try: `kubectl exec customer -- curl -s shop`."
  cluster:
    nodes: 2
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: customer, to: shop}
      say: The customer gets an answer from http://shop
    - now:
        get: deployment/shop
        where:
          status.availableReplicas: {atLeast: 2}
      say: Both Pods of the shop are available
    - now:
        get: service/shop
        where:
          spec.selector: {partOf: {get: deployment/shop, field: spec.template.metadata.labels}}
      say: The Service finds the Pods that the Deployment makes, also the next ones
  hints:
    - The Pods are fine, so look at what stands between them and the customer.
    - "`kubectl get endpointslices` shows which addresses a Service hands its requests to."
    - Compare the selector in `kubectl describe service shop` with `kubectl get pods --show-labels`.
    - The Service looks for `app=webshop`, and the Pods are labelled `app=shop`. Change the Service's selector.
  solution:
    - 'patch service shop -p ''{"spec":{"selector":{"app":"shop"}}}'''
  because: |
    A Service knows no Deployment. It sends requests to the ready Pods whose labels match its selector; if none match,
    it has no endpoints, and every node refuses the connection.
  otherSolutions:
    - say: A new Service
      run: kubectl delete service shop && kubectl expose deployment shop --port=80
    - say: A new Deployment with the label that the Service wants
      run: "kubectl delete deployment shop && sed 's/app: shop/app: webshop/' start.yaml | kubectl apply -f -"
  mistakes:
    - say: The Pods are relabelled, and so become orphans
      run: kubectl label pods -l app=shop app=webshop --overwrite
      misses: The Service finds
    - say: Another Pod answers in place of the shop
      run: kubectl run stand-in --image=nginx:1.27 --labels=app=webshop
      misses: The Service finds
