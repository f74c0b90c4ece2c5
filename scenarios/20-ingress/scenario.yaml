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
    nodes: 2
    addons: [ingress]
  until: 2m
  steps:
    - at: 0s
      say: You create a shop with a ClusterIP Service.
      kubectl: apply -f manifests/shop.yaml
    - at: 20s
      say: The ingress controller responds to external requests, but has no routing rules yet.
      packet: {from: outside, to: "http://node-1/"}
    - at: 30s
      say: An Ingress routes / to the shop, and /blog to a Service that does not exist yet.
      kubectl: apply -f manifests/ingress.yaml
      ask:
        - question: What is the response to a request for /blog?
          choices:
            - text: HTTP 503
              right: true
              say: A rule matches, but its backend has no endpoints.
            - text: HTTP 404
              say: The controller returns 404 when no rule matches.
            - text: The shop's home page
              say: The longest matching path wins, even if its backend is unavailable.
    - at: 40s
      packet: {from: outside, to: "http://node-1/"}
    - after: 0s
      packet: {from: outside, to: "http://node-1/blog"}
    - at: 1m
      say: You deploy the blog. The Ingress does not change.
      kubectl: apply -f manifests/blog.yaml
      ask:
        - question: The Ingress has the annotation rewrite-target /. Which path would the blog receive without it?
          choices:
            - text: /blog
              right: true
              say: By default the path is forwarded unchanged. Rewriting is a feature of some controllers.
            - text: /
              say: The blog only receives / because of the annotation.
    - at: 1m20s
      packet: {from: outside, to: "http://node-1/blog"}
  expect:
    - stays:
        get: ingress/front-door
        where:
          status.loadBalancer.ingress[0].ip: {exists: true}
      by: 1m30s
      say: the controller publishes its address in the status of the Ingress
