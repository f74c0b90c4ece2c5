apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: ingress
spec:
  title: "Ingress: routing HTTP paths to Services"
  tags: [Ingress, ingress controller, IngressClass, Service, rewrite-target]
  about: |
    A ClusterIP Service is only reachable from inside the cluster. An ingress controller accepts external HTTP requests,
    and Ingress objects define which path is routed to which Service. Without a controller, an Ingress has no effect.
  seed: 1
  cluster:
    nodes: 1
    addons: [ingress]
  until: 2m
  steps:
    - at: 0s
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [service/shop, outside]
          mark: service/shop
          title: An internal Service
          say: >-
            The **Service** `shop` forwards requests to its **endpoints**, the shop's Pods. Its address, the cluster IP,
            only works inside the cluster.
        - show: [service/shop, pod/ingress-nginx-controller-*, outside]
          mark: pod/ingress-nginx-controller-*
          title: The ingress controller
          say: >-
            Pod {marked} on {node} is an **ingress controller**. It accepts HTTP requests from outside the cluster and
            forwards them to Pods.
    - at: 20s
      packet: {from: outside, to: "http://node-1/"}
      stops:
        - see: client_request
          where: {failure: HTTP 404}
          mark: failure
          title: No rule matches
          say: >-
            A request from outside reaches the controller. It has no routing rules yet, so it responds with {failure},
            Not Found.
    - at: 30s
      kubectl: apply -f manifests/ingress.yaml
      stops:
        - see: output
          after: 5s
          show: [service/shop, ingress/front-door, outside]
          mark: ingress/front-door
          title: An Ingress
          say: >-
            An **Ingress** holds the rules. This one routes the path `/` to the shop, and `/blog` to a Service that does
            not exist yet.
          ask:
            question: What is the response to a request for /blog?
            choices:
              - text: 503 Service Unavailable
                right: true
                say: A rule matches, but it leads to no endpoints.
              - text: 404 Not Found
                say: The controller returns 404 when no rule matches.
              - text: The shop's home page
                say: The longest matching path wins, even if its Service is missing.
    - at: 40s
      packet: {from: outside, to: "http://node-1/"}
      stops:
        - see: client_request
          mark: service/shop
          title: The shop responds
          say: >-
            The same request now matches the rule for `/`. The controller forwards it to one of the shop's endpoints,
            Pod {pod}.
          note: It uses the Service to find the endpoints, and connects directly to the Pod.
    - after: 0s
      packet: {from: outside, to: "http://node-1/blog"}
      stops:
        - see: client_request
          where: {failure: HTTP 503}
          mark: failure
          title: A rule without endpoints
          say: >-
            A request for `/blog` matches both rules, and the longer path wins. It leads to no Pod, so the controller
            responds with {failure}, Service Unavailable.
    - at: 1m
      kubectl: apply -f manifests/blog.yaml
      stops:
        - see: endpoints.all-ready
          after: 3s
          mark: service/blog
          title: The blog is deployed
          say: >-
            You create the blog's Pod and Service. The controller finds the new endpoint, with no change to the Ingress.
          ask:
            question: A client requests /blog. By default, which path does a controller send to the Pod?
            choices:
              - text: /blog
                right: true
                say: The path is forwarded unchanged. This Ingress changes it to / with the annotation rewrite-target.
              - text: /
                say: That needs an extra setting, the annotation rewrite-target.
    - at: 1m20s
      packet: {from: outside, to: "http://node-1/blog"}
      stops:
        - see: client_request
          mark: ingress/front-door
          title: One address, two Services
          say: >-
            Pod {pod} responds to `/blog`. Both applications share one address, and the path decides which one gets a
            request.
          note: >-
            If the controller returns 404, check the Ingress rules. If it returns 503, check the Service's endpoints.
  expect:
    - stays:
        get: ingress/front-door
        where:
          status.loadBalancer.ingress[0].ip: {exists: true}
      by: 1m30s
      say: the controller publishes its address in the status of the Ingress
