apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: find-the-bug
spec:
  title: "Debugging a Service: intermittent connection failures"
  tags: [Service, troubleshooting, connection refused, EndpointSlice]
  about: |
    A shop works until a colleague deploys a mailer application. Then customers report that some requests fail and
    others succeed. All Pods are ready, and the shop itself has not changed. Find the bug.
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 2m
  steps:
    - at: 0s
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          after: 5s
          figure: request-path
          show: [deployment/shop, service/shop, pod/customer, without-labels]
          mark: pod/shop-*
          title: A shop
          say: >-
            Pods {marked} run a web shop. Clients reach them through a **Service**: one stable address for a group of
            Pods.
          note: Their **Deployment** keeps them running, and counts those that are ready for requests.
        - see: client_request
          after: 5s
          mark: requests
          title: Every request succeeds
          say: >-
            The Pod `customer` keeps sending requests, which the Service forwards to its Pods, the **endpoints**. Every
            request succeeds.
    - at: 1m
      kubectl: apply -f manifests/mailer.yaml
      stops:
        - see: deployment.complete
          after: 0s
          show: [deployment/shop, service/shop, pod/customer, deployment/shop-mailer, without-endpoints]
          mark: pod/shop-mailer-*
          title: A second application
          say: A colleague deploys a mailer, which sends the shop's emails. Its Pods, {marked}, are ready too.
        - after: 13s
          mark: requests
          title: Some requests fail
          say: >-
            Now {failed_requests} of the last {requests:#request} {failed_requests:?is|are} refused. The shop has not
            changed, and no Pod has crashed.
          ask:
            question: About half of the requests are refused, and all Pods are ready. What do you check first?
            choices:
              - text: The cluster's DNS server
                say: The client has found the address, or there would be no connection to refuse.
              - text: The logs of the shop's containers
                say: A refused connection never reaches the application.
              - text: The endpoints of the Service
                right: true
                say: These are the Pods that it forwards to. Half of them may be wrong.
        - after: 10s
          show: [deployment/shop, service/shop, pod/customer, deployment/shop-mailer, without-labels]
          mark: endpoints
          title: Too many endpoints
          say: >-
            The Service sends each connection to one of its endpoints, chosen at random. The mailer's Pods are among
            them.
          ask:
            question: >-
              The Service has four ready endpoints, but the shop has two Pods. Which field of the Service is wrong?
            accept: [selector, selectors, label, labels]
            answer: Its selector, app=shop. The mailer's Pods also have that label.
        - after: 10s
          show: [deployment/shop, service/shop, pod/customer, deployment/shop-mailer]
          mark: selector
          title: A shared label
          say: >-
            The Service's **selector** chooses every ready Pod with the **label** (a name=value tag) `app=shop`. The
            Pods of both applications have that label.
        - mark: pod/shop-mailer-*
          title: No web server
          say: Pods {marked} run no web server, so they refuse every connection that the Service sends to them.
          ask:
            question: How do you fix it?
            choices:
              - text: Run more Pods of the shop
                say: Fewer requests would fail, but some still would.
              - text: Stop the mailer
                say: Then no mail is sent.
              - text: Add part=web to the selector
                right: true
                say: The Service then selects only the shop's Pods.
    - at: 1m45s
      stops:
        - mark: selector
          title: The bug is in the selector
          say: >-
            This selector matches too many Pods. With `app=shop,part=web`, a Pod must have both labels, so only the
            shop's Pods would match.
  traffic:
    - {name: customer, from: pod/customer, to: shop, at: 20s, rate: 5, answered: {min: 250}}
  expect:
    - stays:
        get: deployments
        where:
          status.readyReplicas: 2
        count: 2
      by: 1m20s
      say: both Deployments have all their replicas ready
    - stays:
        get: endpointslices
        selector: kubernetes.io/service-name=shop
        where:
          endpoints[3].conditions.ready: true
      by: 1m20s
      say: the Service has four ready endpoints
