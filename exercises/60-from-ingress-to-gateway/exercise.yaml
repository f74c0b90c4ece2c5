apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: from-ingress-to-gateway
spec:
  title: The same routes, for the Gateway API
  question: |
    "We are moving from Ingress to the Gateway API. The platform team has made a Gateway in the namespace edge; its
    controller comes next week, so no request passes it yet. Prepare an HTTPRoute called shop that does what our Ingress
    does. The Ingress stays until then, and the Gateway is not ours to change."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f kinds.yaml
    - at: 10s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - command:
        run: kubectl get httproute shop -o json
        where:
          spec.parentRefs: {some: {name: public, namespace: edge, sectionName: {oneOf: [http, {exists: false}]}}}
          spec.hostnames: [shop.example.com]
      say: The route belongs to the Gateway, for the shop's host
    - command:
        run: kubectl get httproute shop -o json
        where:
          spec.rules:
            some:
              matches:
                some: {path.value: {oneOf: [/cart, /cart/]}, path.type: {oneOf: [PathPrefix, {exists: false}]}}
              backendRefs[0].name: cart
              backendRefs: {every: {name: cart, port: 8080, namespace: {oneOf: [default, {exists: false}]}}}
      say: All below /cart goes to the cart
    - command:
        run: kubectl get httproute shop -o json
        where:
          spec.rules:
            some:
              matches[0].path.value: {oneOf: [/, {exists: false}]}
              matches[0].path.type: {oneOf: [PathPrefix, {exists: false}]}
              backendRefs[0].name: pages
              backendRefs: {every: {name: pages, port: 80, namespace: {oneOf: [default, {exists: false}]}}}
      say: All else goes to the pages
    - always:
        get: ingress/shop
        where:
          metadata.generation: 1
      say: The Ingress is still there, unchanged
    - command:
        run: kubectl get gateway public -n edge -o json
        where:
          metadata.generation: 1
      say: The Gateway is unchanged
  hints:
    - >-
      Read `kubectl get ingress shop -o yaml` and `kubectl get gateway -n edge -o yaml`. An HTTPRoute has the same
      apiVersion as the Gateway.
    - Its spec has `parentRefs` (name and namespace of the Gateway), `hostnames`, and `rules`.
    - >-
      A rule is `{matches: [{path: {type: PathPrefix, value: /cart}}], backendRefs: [{name: cart, port: NUMBER}]}`.
      Ports have no names here, so look at the Service.
  solution: apply -f solution.yaml
  because: |
    The Gateway API splits an Ingress in two: the Gateway, with ports and certificates, belongs to those who run the
    cluster, and routes belong to the teams. kubesim has no controller for it, so here the route is read and not tried.
  otherSolutions:
    - say: One listener is named
      run: |-
        sed 's/^      namespace: edge/&\n      sectionName: http/' solution.yaml | kubectl apply -f -
    - say: The other order, since the longest prefix wins
      run: >-
        echo '{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs:
        [{name: public, namespace: edge}], hostnames: [shop.example.com], rules: [{matches: [{path: {value: /}}],
        backendRefs: [{name: pages, port: 80}]}, {matches: [{path: {value: /cart}}], backendRefs: [{name: cart, port:
        8080}]}]}}' | kubectl apply -f -
  mistakes:
    - say: The Gateway is looked for in our own namespace
      run: "sed '/namespace: edge/d' solution.yaml | kubectl apply -f -"
      misses: The route
    - say: Only /cart itself
      run: sed s/PathPrefix/Exact/ solution.yaml | kubectl apply -f -
      misses: All below
    - say: The Gateway is changed, too
      run: >-
        kubectl patch gateway public -n edge --type=merge -p 'spec: {gatewayClassName: nginx}' && kubectl apply -f
        solution.yaml
      misses: The Gateway is
