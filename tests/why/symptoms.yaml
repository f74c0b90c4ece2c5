# Each case adds `steps` to the cluster of test_symptoms.py, and requests `url` from the Pod client, or from `source`.
# `cause` has what the headline must contain, and `about` the objects whose answers must lead with the failed request.
wrong-service-port:
  url: http://web:8080/api
  cause: [has no TCP port 8080, TCP port 80]
  about: [svc/web, deploy/web, pod/client]
target-port-used-as-port:
  steps: [expose deploy web --name=front --port=81 --target-port=80]
  url: http://front/
  cause: [80 is its targetPort]
  about: [svc/front]
wrong-target-port:
  steps: [expose deploy web --name=front --port=8080]
  url: http://front:8080/
  cause: [targetPort 8080, by default, was refused]
  about: [svc/front, deploy/web]
two-ports-with-one-target-port:
  steps: ['expose deploy web --name=front --port=80,81 --target-port=8080']
  url: http://front:81/
  cause: [forwards port 81 to targetPort 8080]
  about: [svc/front]
selector-without-pods:
  steps: [create service clusterip front --tcp=80]
  url: http://front/
  cause: [was refused, app=front]
  about: [svc/front, pod/client]
service-without-selector:
  steps: [create service clusterip front --tcp=80, 'patch service front -p ''{"spec":{"selector":null}}''', delete endpointslice -l kubernetes.io/service-name=front]
  url: http://front/
  cause: [was refused, has no spec.selector]
  about: [svc/front]
misspelt-name:
  url: http://webb/
  cause: [NXDOMAIN, no Service webb, web]
  about: [pod/client]
other-namespace:
  steps: [create namespace shop, create service clusterip cart --tcp=80 -n shop]
  url: http://cart/
  cause: [namespace shop]
  about: [pod/client]
wrong-suffix:
  url: http://web.default.cluster.local/
  cause: [web.default.svc.cluster.local]
  about: [svc/web, pod/client]
name-of-a-pod:
  steps: [run db --image=nginx]
  url: http://db/
  cause: [name of a Pod]
  about: [pod/db]
pod-without-subdomain:
  steps: [run db --image=nginx, expose pod db --name=dbs --port=80 --cluster-ip=None]
  url: http://db.dbs/
  cause: [no subdomain]
  about: [svc/dbs, pod/db]
host-network:
  steps: ['run host --image=curlimages/curl --overrides={\"spec\":{\"hostNetwork\":true}} --command -- sleep 3600']
  source: host
  url: http://web/
  cause: [hostNetwork, dnsPolicy ClusterFirst]
  about: [pod/host]
dns-is-down:
  steps: [scale deploy coredns -n kube-system --replicas=0]
  url: http://web/
  cause: [timeout, kube-dns]
  about: [pod/client]
localhost:
  url: http://localhost/
  cause: [localhost is that Pod itself]
  about: [pod/client]
not-found-in-the-program:
  url: http://web/missing
  cause: [HTTP 404, itself]
  about: [svc/web, deploy/web]
no-tls:
  url: https://web:80/
  cause: [does not serve TLS]
  about: [svc/web]
port-instead-of-node-port:
  steps: [create service nodeport front --tcp=8080:80 --node-port=30080]
  url: http://192.168.49.2:8080/
  cause: [whose nodePort is 30080]
  about: [svc/front]
deny-all:
  steps: [{NetworkPolicy/deny: {podSelector: {matchLabels: {app: web}}}}]
  url: http://web/
  cause: [timed out, NetworkPolicy deny selects, no ingress rule]
  about: [netpol/deny, svc/web, deploy/web, pod/client]
policy-with-other-labels:
  steps: [{NetworkPolicy/only: {podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {app: client}}}]}]}}]
  url: http://web/
  cause: [podSelector app=client, run=client]
  about: [netpol/only]
policy-with-the-service-port:
  steps:
    - expose deploy web --name=front --port=8080 --target-port=80
    - {NetworkPolicy/only: {podSelector: {}, ingress: [{ports: [{port: 8080}]}]}}
  url: http://front:8080/
  cause: [allows only TCP port 8080, to TCP port 80]
  about: [netpol/only, svc/front]
policy-blocks-dns:
  steps: [{NetworkPolicy/out: {podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 80}]}]}}]
  url: http://web/
  cause: [NetworkPolicy out, DNS queries (UDP port 53)]
  about: [netpol/out, pod/client]
ingress-for-another-host:
  steps: [create ingress shop --rule=shop.test/*=web:80]
  url: http://ingress-nginx-controller.ingress-nginx/
  cause: [HTTP 404, rules for shop.test]
  about: [ingress/shop]
ingress-with-exact-path:
  steps: [create ingress shop --rule=/api=web:80]
  url: http://ingress-nginx-controller.ingress-nginx/api/users
  cause: [/api (pathType Exact)]
  about: [ingress/shop]
ingress-of-another-class:
  steps: [create ingress shop --class=traefik --rule=/*=web:80]
  url: http://ingress-nginx-controller.ingress-nginx/
  cause: [HTTP 404, traefik]
  about: [ingress/shop]
ingress-with-wrong-port:
  steps: [create ingress shop --rule=/*=web:8080]
  url: http://ingress-nginx-controller.ingress-nginx/
  cause: [HTTP 503, "8080"]
  about: [ingress/shop, svc/web]
ingress-to-service-without-selector:
  steps: ['patch service web -p ''{"spec":{"selector":null}}''', delete endpoints web, delete endpointslice -l kubernetes.io/service-name=web, create ingress shop --rule=/*=web:80]
  url: http://ingress-nginx-controller.ingress-nginx/
  cause: [HTTP 503, has no spec.selector]
  about: [ingress/shop]
ingress-to-closed-port:
  steps: [expose deploy web --name=front --port=80 --target-port=3000, create ingress shop --rule=/*=front:80]
  url: http://ingress-nginx-controller.ingress-nginx/
  cause: [HTTP 502, targetPort 3000]
  about: [ingress/shop, svc/front]
ingress-without-rewrite:
  steps: [create ingress shop --rule=/api*=web:80]
  url: http://ingress-nginx-controller.ingress-nginx/api
  cause: [HTTP 404, unchanged]
  about: [ingress/shop]
