apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: from-ingress-to-gateway
spec:
  title: Migrate an Ingress to the Gateway API
  tags: [Gateway API, HTTPRoute, Gateway, Ingress]
  question: |
    "We are migrating from Ingress to the Gateway API. The platform team has created a Gateway in the namespace edge.
    Its controller will be installed next week, so it serves no traffic yet. Please create an HTTPRoute named shop with
    the same routing as our Ingress. Do not change or delete the Ingress or the Gateway."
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
          spec.parentRefs:
            some:
              kind: {oneOf: [Gateway, {exists: false}]}
              name: public
              namespace: edge
              port: {oneOf: [80, {exists: false}]}
              sectionName: {oneOf: [http, {exists: false}]}
          spec.hostnames: [shop.example.com]
      say: The HTTPRoute references the Gateway and has the shop's hostname
    - command:
        run: kubectl get httproute shop -o json
        where:
          spec.rules:
            some:
              matches:
                some: {path.value: {oneOf: [/cart, /cart/]}, path.type: {oneOf: [PathPrefix, {exists: false}]}}
              backendRefs[0].name: cart
              backendRefs[0].weight: {not: 0}
              backendRefs: {every: {name: cart, port: 8080, namespace: {oneOf: [default, {exists: false}]}}}
      say: Requests under /cart are routed to the Service cart
    - command:
        run: kubectl get httproute shop -o json
        where:
          spec.rules:
            some:
              matches[0].path.value: {oneOf: [/, {exists: false}]}
              matches[0].path.type: {oneOf: [PathPrefix, {exists: false}]}
              backendRefs[0].name: pages
              backendRefs[0].weight: {not: 0}
              backendRefs: {every: {name: pages, port: 80, namespace: {oneOf: [default, {exists: false}]}}}
      say: All other requests are routed to the Service pages
    - unchanged:
        get: ingress/shop
        throughout: true
      say: The Ingress still exists, unchanged
    - command:
        run: kubectl get gateway public -n edge -o json
        where:
          metadata.generation: 1
          spec.gatewayClassName: example
          spec.listeners: [{name: http, protocol: HTTP, port: 80, allowedRoutes: {namespaces: {from: All}}}]
      say: The Gateway is unchanged
    - command:
        run: kubectl get httproute shop -o json
        where:
          spec.rules:
            every:
              filters: {exists: false}
              matches:
                not:
                  some: {anyOf: [{method: {exists: true}}, {headers: {exists: true}}, {queryParams: {exists: true}}]}
              anyOf:
                - backendRefs: {every: {name: pages}}
                  matches: {not: {some: {path.value: {matches: ^/cart(/|$)}}}}
                - backendRefs: {every: {name: cart}}
                  matches: {every: {path.value: {matches: ^/cart(/|$)}}}
      say: The HTTPRoute has no other routing
  hints:
    - >-
      Read `kubectl get ingress shop -o yaml` and `kubectl get gateway -n edge -o yaml`. An HTTPRoute has the same
      apiVersion as the Gateway.
    - Its spec has `parentRefs` (name and namespace of the Gateway), `hostnames`, and `rules`.
    - "A rule looks like `{matches: [{path: {type: PathPrefix, value: /cart}}], backendRefs: [{name: cart, port:
      NUMBER}]}`. The port must be a number, so look it up in the Service."
  solution: apply -f solution.yaml
  because: |
    The Gateway API splits an Ingress by role. Cluster operators own the Gateway, with its listeners and certificates,
    and application teams own the routes. kubesim has no Gateway controller, so this exercise checks the HTTPRoute's
    spec and sends no traffic.
  otherSolutions:
    - say: The route references a specific listener
      run: |-
        sed 's/^      namespace: edge/&\n      sectionName: http/' solution.yaml | kubectl apply -f -
    - say: The rules in the opposite order, since the longest prefix takes precedence
      run: >-
        echo '{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs:
        [{name: public, namespace: edge}], hostnames: [shop.example.com], rules: [{matches: [{path: {value: /}}],
        backendRefs: [{name: pages, port: 80}]}, {matches: [{path: {value: /cart}}], backendRefs: [{name: cart, port:
        8080}]}]}}' | kubectl apply -f -
  mistakes:
    - say: The parentRef has a port on which the Gateway does not listen
      run: |-
        sed 's/^      namespace: edge/&\n      port: 8080/' solution.yaml | kubectl apply -f -
      misses: The HTTPRoute references
    - say: The parentRef omits the Gateway's namespace
      run: "sed '/namespace: edge/d' solution.yaml | kubectl apply -f -"
      misses: The HTTPRoute references
    - say: An exact match for /cart
      run: sed s/PathPrefix/Exact/ solution.yaml | kubectl apply -f -
      misses: Requests under /cart
    - say: The Gateway is changed, too
      run: >-
        kubectl patch gateway public -n edge --type=merge -p 'spec: {gatewayClassName: nginx}' && kubectl apply -f
        solution.yaml
      misses: The Gateway is
