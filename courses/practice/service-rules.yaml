apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: service-rules
spec:
  title: From a Service to forwarding rules
  tags: [Service, EndpointSlice, kube-proxy, iptables, selector]
  guided: true
  inParts: true
  question: |
    ## Create a Service

    No process listens on the IP address of a Service. A controller lists the Pods that match its selector in an
    *EndpointSlice*. On every node, *kube-proxy* watches the slices and writes forwarding rules into the kernel.

    **Predict:** The Deployment `web` has two Pods, and none is on node-1. Does node-1 get rules for its Service?

    - [x] Yes, every node gets them
    - [ ] No, only the nodes that run its Pods

    ```sh
    kubectl expose deployment web --port=80
    sleep 2
    kubectl get endpointslices -l kubernetes.io/service-name=web
    ```

    **Watch:** kube-proxy on node-1 writes a rule for each endpoint. Every node needs the rules, because the client's
    node chooses the Pod.

    ## Send a packet

    **Predict:** Does a packet to the Service pass through the kube-proxy process?

    - [ ] Yes, kube-proxy forwards it
    - [x] No, the kernel forwards it

    ```sh
    kubesim trace-packet node-1 web | grep -E 'chosen|DNAT|answered'
    ```

    **Watch:** No, it only passes rules in the kernel of node-1. They choose an endpoint at random, and a *DNAT* rule
    replaces the Service's address with that of the Pod, which then answers.

    ## Add an endpoint

    The Pod `canary` receives no traffic. Compare the Service's selector with the labels of the Pods:

    ```sh
    kubectl get service web -o wide
    kubectl get pods --show-labels
    ```

    **Your turn:** Make `canary` the third endpoint, with `kubectl label pod NAME KEY=VALUE`.
  steps:
    - figure: service
      open: node/node-1
      kubectl:
        - cordon node-1
        - create deployment web --image=nginx:1.27 --replicas=2
        - run canary --image=nginx:1.28
    - after: 10s
      kubectl: uncordon node-1
  expect:
    - request: {from: node-1, to: web}
      say: The Service responds on node-1
    - now:
        get: endpointslices
        selector: kubernetes.io/service-name=web
        where: {"endpoints[2].conditions.ready": true}
      say: It has three ready endpoints
    - now: {get: pod/canary, where: {metadata.labels.app: web}}
      say: canary is one of them
  hints:
    - The selector is `app=web`, and `canary` does not have that label.
    - Run `kubectl label pod canary app=web`.
  script: kubectl label pod canary app=web
  because: Two control loops turn a label into a forwarding rule. The EndpointSlice controller updates the slice, and
    each kube-proxy updates the rules of its node.
