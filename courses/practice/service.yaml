apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: service
spec:
  title: A Service gives Pods a stable name
  tags: [Service, selector, EndpointSlice, kube-proxy, DNS]
  guided: true
  inParts: true
  question: |
    ## Create a Service

    A Pod's IP address changes whenever the Pod is replaced. A Service provides a stable DNS name and IP address for a
    set of Pods. Its selector matches Pods by their labels, and an EndpointSlice lists their addresses and whether they
    are ready.

    ```sh
    kubectl expose deployment web --port=80
    kubectl describe service web
    kubectl get pods --show-labels -o wide
    kubectl get endpointslices
    ```

    ## Send a request

    Send a request to the Service from another Pod:

    ```sh
    kubectl run visitor --image=busybox:1.36 -- sleep infinity
    kubectl wait --for=condition=Ready pod/visitor
    kubectl exec visitor -- wget -qO- http://web
    ```
  steps:
    - figure: service
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
  checkDurability: true
  expect:
    - now: {get: service/web}
      say: The Service web exists
    - request: {from: visitor, to: web}
      say: The Pod visitor gets a response from http://web
  hints:
    - "`kubectl expose` copies the selector from the Deployment."
  because: On every node, kube-proxy turns the EndpointSlices into forwarding rules that send each connection to a ready
    Pod.
  ask:
    question: What responds to a request to http://web?
    choices:
      - text: The Deployment
        say: A Deployment is only an API object and handles no traffic.
      - text: Always the oldest Pod
        say: Each connection goes to a randomly chosen Pod.
      - text: Any ready Pod that matches the selector
        right: true
        say: It does not matter which controller owns the Pod.
