apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: front-door-without-a-sign
spec:
  title: The site answers 404, and not ours
  question: |
    "Inside the cluster the site works. From outside, http://node-1/ says `404 Not Found`, and that is not our page. We
    took the Ingress over from the old cluster, which had another controller. This one is nginx. All paths must work
    through an Ingress; the Service stays a ClusterIP."
  cluster:
    nodes: 1
    addons: [ingress]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - request: {from: outside, to: "http://node-1/"}
      say: Somebody outside gets the site from http://node-1/
    - now:
        get: ingresses
        where:
          status.loadBalancer.ingress: {exists: true}
          anyOf:
            - spec.defaultBackend.service.name: site
            - spec.rules: {some: {http.paths: {some: {backend.service.name: site}}}}
      say: An Ingress routes the requests to the Service site
    - request: {from: outside, to: "http://node-1/index.html"}
      say: Other paths work, too
    - now:
        get: service/site
        where:
          spec.type: ClusterIP
      say: The Service itself is not open to the outside
  hints:
    - A 404 comes from somebody. The ingress controller answers so when no Ingress that it minds fits the request.
    - "`kubectl get ingress` has no ADDRESS for site. No controller feels responsible for it."
    - Compare its CLASS with `kubectl get ingressclass`.
    - "Set `spec.ingressClassName` to nginx."
  solution:
    - 'patch ingress site -p ''{"spec":{"ingressClassName":"nginx"}}'''
  because: |
    An Ingress is a wish. The controller of its class fulfils it, and nobody complains when there is none of that class:
    the object is valid, and stays without an address.
  otherSolutions:
    - say: A new Ingress, which gets the default class
      run: kubectl delete ingress site && kubectl create ingress site --rule='/*=site:80'
    - say: The site as the default backend
      run: kubectl delete ingress site && kubectl create ingress site --class=nginx --default-backend=site:80
    - say: A second Ingress with another name
      run: kubectl create ingress public --class=nginx --rule='/*=site:80'
  mistakes:
    - say: The Service is opened instead
      run: "kubectl patch service site -p 'spec: {type: NodePort}'"
      misses: The Service itself
    - say: The right class, for another host
      run: kubectl delete ingress site && kubectl create ingress site --class=nginx --rule='www.example.com/*=site:80'
      misses: Somebody outside
    - say: Only the exact path /
      run: sed 's/traefik/nginx/; s/Prefix/Exact/' start.yaml | kubectl apply -f -
      misses: Other paths
