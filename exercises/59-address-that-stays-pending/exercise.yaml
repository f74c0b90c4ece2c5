apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: address-that-stays-pending
spec:
  title: A LoadBalancer's EXTERNAL-IP stays <pending>
  tags: [Service, LoadBalancer, MetalLB, EXTERNAL-IP]
  question: |
    "The Services forum and shop are both of type LoadBalancer. The shop got an external IP address, but the forum did
    not. We run on bare metal, where MetalLB assigns the addresses. The network team has reserved 192.168.49.200 to
    192.168.49.207 for it. MetalLB must not use any other addresses, and the shop must keep its address."
  cluster:
    nodes: 1
    addons: [metallb]
  steps:
    - kubectl: apply -f start.yaml
    - at: 10s
      kubectl: expose deployment shop --port=80 --type=LoadBalancer
    - at: 20s
      kubectl: expose deployment forum --port=80 --type=LoadBalancer
  checkDurability: true
  expect:
    - now:
        get: service/forum
        where:
          status.loadBalancer.ingress[0].ip: {matches: '^192\.168\.49\.20[1-7]$'}
      say: The forum has one of the reserved addresses
    - always:
        get: service/shop
        where:
          status.loadBalancer.ingress[0].ip: 192.168.49.200
      say: The shop kept its address throughout
    - now:
        get: configmap/config
        namespace: metallb-system
        where:
          data.config:
            matches: '20[1-7]\b|/(29|30|31)\b'
            not:
              oneOf:  # Another address, a network larger than /29, or a short range such as 200-250.
                - matches: '\b(?!192\.168\.49\.20[0-7]\b)\d+\.\d+\.\d+\.\d+'
                - matches: '\d/(1?\d|2[0-8])\b'
                - matches: '\.\d+ *- *(?!20[0-7]\b)\d+\b(?!\.)'
      say: MetalLB has enough addresses, and only reserved ones
  hints:
    - "`kubectl describe service forum` shows an event from MetalLB."
    - "MetalLB's address pool is in a ConfigMap: `kubectl -n metallb-system get configmap config -o yaml`."
    - The pool contains only one address. Extend the range to 192.168.49.207.
  script: >-
    kubectl get configmap config -n metallb-system -o yaml | sed s/-192.168.49.200/-192.168.49.207/ | kubectl replace -f
    -
  because: |
    Kubernetes has no built-in external load balancer. A cloud provider or a controller such as MetalLB assigns the
    address of a LoadBalancer Service. EXTERNAL-IP stays pending if there is no such controller or if its pool is
    exhausted. Newer versions of MetalLB define the pool in an IPAddressPool.
  otherSolutions:
    - say: The pool in CIDR notation
      run: sed 's,200-192.168.49.200,200/29,' start.yaml | kubectl apply -f -
    - say: Only one more address
      run: sed s/-192.168.49.200/-192.168.49.201/ start.yaml | kubectl apply -f -
    - say: A second pool with the other seven addresses
      run: |-
        kubectl -n metallb-system patch configmap config -p '{"data":{"config":"address-pools:\n- name: default\n  protocol: layer2\n  addresses:\n  - 192.168.49.200/32\n- name: more\n  protocol: layer2\n  addresses:\n  - 192.168.49.201-192.168.49.207\n"}}'
  mistakes:
    - say: The shop's address is released
      run: "kubectl patch service shop -p 'spec: {type: NodePort}'"
      misses: The shop
    - say: Addresses below the reserved range
      run: sed s/49.200-/49.100-/ start.yaml | kubectl apply -f -
      misses: The forum
    - say: The pool extends far beyond the reserved range
      run: sed s/-192.168.49.200/-192.168.49.250/ start.yaml | kubectl apply -f -
      misses: MetalLB
    - say: A CIDR block that is larger than the reserved range
      run: sed s,192.168.49.200-192.168.49.200,192.168.49.200/28, start.yaml | kubectl apply -f -
      misses: MetalLB
