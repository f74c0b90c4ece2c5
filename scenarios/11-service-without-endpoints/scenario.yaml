apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: service-without-endpoints
spec:
  title: "Service without endpoints: a selector mismatch"
  tags: [Service, selector, EndpointSlice, kube-proxy, connection refused]
  about: |
    All Pods are ready and the Service has a cluster IP, but every client gets "connection refused". A Service selects
    its Pods by label. If no Pod matches, it has no endpoints, and kube-proxy on every node installs a rule that rejects
    connections.
  replayable: true
  replay:
    standIns:  # An image without a tag is pulled for every Pod, even after `minikube image load`.
      nginx: {image: "nginx:1.27"}
      busybox: {image: "busybox:1.36"}
  seed: 1
  cluster:
    nodes: 2
  until: 1m30s
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [deployment/shop, service/shop, pod/customer, without-endpoints]
          mark: pod/shop-*
          title: A shop
          say: >-
            Pods {marked} run a web shop. Their **Deployment**, which keeps them running, reports that both are ready
            for requests.
        - mark: pod/customer
          title: A client
          say: >-
            Pod {marked} is a client of the shop. It will connect through a **Service**: one stable address for a group
            of Pods.
    - at: 20s
      packet: {from: customer, to: shop, times: 5, answered: 0}
      stops:
        - see: client_request
          all: true
          within: 2s
          mark: failure
          title: Connection refused
          say: >-
            The client sends {requests:#request} to the Service. Every connection is refused, although the shop's Pods
            are ready.
          note: "`kubectl` is the command-line tool for a cluster."
          ask:
            question: The connection is refused. Which command shows why?
            choices:
              - text: kubectl get pods
                say: It only shows healthy Pods.
              - text: kubectl logs deployment/shop
                say: No request has reached a Pod.
              - text: kubectl describe service shop
                right: true
                say: It shows the selector and an empty list of endpoints.
        - show: [deployment/shop, service/shop, pod/customer, without-labels]
          mark: service/shop
          title: No endpoints
          say: A Service forwards connections to its **endpoints**, the ready Pods in its group. This Service has none.
        - show: [deployment/shop, service/shop, pod/customer]
          mark: selector
          title: A typo in a label
          say: >-
            The Service's **selector** finds Pods by their **labels**, which are name=value tags. It looks for
            `app=shop`, but these Pods have `app=shopp`.
          note: Kubernetes reports no error, because matching Pods could be created later.
    - at: 40s
      kubectl: apply -f manifests/mended.yaml
      stops:
        - see: endpoints.all-ready
          after: 3s
          mark: selector
          title: The selector matches
          say: You change the selector to `{selector}`. The same Pods become endpoints at once, without a restart.
          note: To fix the label instead, you would have to recreate the Deployment.
    - at: 45s
      packet: {from: customer, to: shop, times: 5, answered: 5}
      stops:
        - see: client_request
          all: true
          within: 2s
          mark: requests
          title: The shop responds
          say: >-
            The client tries again, and all {requests:#request} succeed. The Service forwards each one to an endpoint.
    - at: 1m
      kubectl: scale deployment/shop --replicas=0
      stops:
        - see: deleted pod
          after: 0s
          show: [deployment/shop, service/shop, pod/customer, without-endpoints]
          mark: deployment/shop
          title: Scaling to zero
          say: Now you scale the Deployment to zero **replicas**, or copies of the Pod. Both Pods are terminating.
          ask:
            question: What does the client get when the shop has no Pods?
            choices:
              - text: HTTP 503 Service Unavailable
                say: A Service forwards connections. It does not send HTTP responses.
              - text: A DNS error for the Service name
                say: The Service keeps its DNS name and its cluster IP.
              - text: Connection refused, as before
                right: true
                say: To a client, a wrong selector and missing Pods look the same.
        - see: endpoints.no-pods
          after: 3s
          show: [deployment/shop, service/shop, pod/customer]
          mark: service/shop
          title: No endpoints again
          say: >-
            The selector is correct, but no Pod is left to match it. The Service keeps its address, the **cluster IP**.
    - at: 1m20s
      packet: {from: customer, to: shop, times: 5, answered: 0}
      stops:
        - see: client_request
          all: true
          within: 2s
          mark: failure
          title: The same error
          say: The connections are refused again. When a Service refuses connections, check its endpoints first.
          note: If it has none, compare its selector with the Pods' labels, and check that the Pods are ready.
  expect:
    - eventually:
        get: deployment/shop
        where:
          status.readyReplicas: 2
      by: 20s
      say: both replicas are ready, although requests fail
    - never:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints: {exists: true}
      by: 40s
      say: the Service has no endpoints while its selector matches no Pod
    - eventually:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints: {exists: true}
      from: 40s
      by: 42s
      say: the Service gets endpoints once its selector matches
    - stays:
        get: pods
        selector: app=shopp
        count: 0
      from: 1m
      by: 1m10s
      say: after scaling to zero, no Pod is left
