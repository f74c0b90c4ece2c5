apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: service
spec:
  title: A Service is a name that stays
  guided: true
  question: |
    Pods come and go, and their addresses with them. A Service has a name that stays. Its selector says which labels
    its Pods have, and an EndpointSlice lists the addresses of those that are ready.

    ```sh
    kubectl expose deployment web --port=80
    kubectl describe service web
    kubectl get pods --show-labels -o wide
    kubectl get endpointslices
    ```

    Ask it from another Pod:

    ```sh
    kubectl run visitor --image=busybox:1.36 -- sleep infinity
    kubectl wait --for=condition=Ready pod/visitor
    kubectl exec visitor -- wget -qO- http://web
    ```
  steps:
    - kubectl: create deployment web --image=nginx:1.27 --replicas=3
  checkDurability: true
  expect:
    - now: {get: service/web}
      say: There is a Service web
    - request: {from: visitor, to: web}
      say: The visitor gets an answer from http://web
  hints:
    - "`kubectl expose` takes the selector from the Deployment."
  because: On every node, kube-proxy turns the EndpointSlices into rules that send each connection to one of the Pods.
  ask:
    question: Who answers a request to http://web?
    choices:
      - {text: The Deployment, say: It is only a description.}
      - {text: Always the oldest Pod, say: Every connection is given to one by chance.}
      - {text: Any ready Pod with the labels of the selector, right: true, say: It does not matter who made it.}
