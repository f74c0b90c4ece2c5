apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: front-door-without-a-sign
spec:
  title: The site returns 404 from outside the cluster
  tags: [Ingress, IngressClass, ingress controller, Service]
  question: |
    "The site works inside the cluster. From outside, http://node-1/ returns a `404 Not Found` page that is not ours. We
    copied the Ingress from the old cluster, which had a different ingress controller. This cluster uses nginx. All
    paths must work through an Ingress, and the Service must remain of type ClusterIP."
  cluster:
    nodes: 1
    addons: [ingress]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: outside, to: "http://node-1/"}
      say: An external client gets the site from http://node-1/
    - now:
        get: ingresses
        where:
          status.loadBalancer.ingress: {exists: true}
          anyOf:
            - spec.defaultBackend.service.name: site
            - spec.rules:
                some:
                  http.paths:
                    some:
                      backend.service.name: site
                      pathType: {not: Exact}
                      path: {not: {matches: '^/\w'}}
      say: An Ingress routes all paths to the Service site
    - request: {from: outside, to: "http://node-1/index.html"}
      say: Other paths work, too
    - now:
        get: service/site
        where:
          spec.type: ClusterIP
      say: The Service is still of type ClusterIP
  hints:
    - The 404 comes from the ingress controller. It responds that way when none of the Ingresses that it handles matches
      the request.
    - "`kubectl get ingress` shows no ADDRESS for site, so no controller handles that Ingress."
    - Compare its CLASS with `kubectl get ingressclass`.
    - "Set `spec.ingressClassName` to nginx."
  solution:
    - 'patch ingress site -p ''{"spec":{"ingressClassName":"nginx"}}'''
  because: |
    An Ingress only describes the desired routing. The ingress controller for its IngressClass implements it. If no
    controller handles that class, you get no error: the object is valid, but never gets an address.
  otherSolutions:
    - say: A new Ingress, which gets the default class
      run: kubectl delete ingress site && kubectl create ingress site --rule='/*=site:80'
    - say: The site as the default backend
      run: kubectl delete ingress site && kubectl create ingress site --class=nginx --default-backend=site:80
    - say: A second Ingress with another name
      run: kubectl create ingress public --class=nginx --rule='/*=site:80'
  mistakes:
    - say: The Service is exposed as a NodePort instead
      run: "kubectl patch service site -p 'spec: {type: NodePort}'"
      misses: The Service is still
    - say: The correct class, but a different host
      run: kubectl delete ingress site && kubectl create ingress site --class=nginx --rule='www.example.com/*=site:80'
      misses: An external client
    - say: Only the exact path /
      run: sed 's/traefik/nginx/; s/Prefix/Exact/' start.yaml | kubectl apply -f -
      misses: Other paths
