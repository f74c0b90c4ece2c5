apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: apiserver-down
spec:
  title: "API server outage: workloads keep running"
  tags: [kube-apiserver, control plane, data plane, kubelet, kube-proxy]
  about: |
    Kubernetes components coordinate only through the API server, and this cluster has just one. What still works when
    it is down?
  seed: 1
  cluster:
    nodes: 3
  until: 5m
  traffic:
    - name: visitors
      to: http://web/
      from: node-1
      at: 20s
      rate: 2
      failed: {max: 2}
  steps:
    - at: 0s
      say: Three web servers receive a steady stream of requests.
      kubectl: apply -f manifests/web.yaml
    - at: 30s
      say: The API server is stopped. kubectl now reports that the connection was refused.
      fault:
        stop: apiserver
      ask:
        - question: What do clients of the web servers notice?
          choices:
            - text: Their connections are refused
              say: Application traffic does not pass through the API server.
            - text: Nothing, requests succeed
              right: true
              say: Their packets are routed by rules that are already in the kernel of each node.
    - at: 1m
      say: Clients are not affected. The containers keep running, and the Service rules are still in place.
      packet: {from: node-1, to: web, times: 10, answered: 10}
      ask:
        - question: If a container crashed now, would it be restarted?
          after: 1m
          choices:
            - text: "Yes"
              right: true
              say: The kubelet has the Pod spec in memory and reports the restart later.
            - text: "No"
              say: The kubelet restarts containers without the control plane.
    - at: 3m
      say: After two and a half minutes, the API server restarts. All of its data is in etcd.
      fault:
        restart: apiserver
    - at: 4m
      say: The API accepts changes again.
      kubectl: scale deployment/web --replicas=4
  expect:
    - always:
        get: deployment/web
        where:
          status.readyReplicas: {atLeast: 3}
      from: 20s
      say: three replicas are ready before and after the outage
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 4
      by: 4m20s
      say: scaling works again after the restart
    - never:
        get: pods
        selector: app=web
        where:
          metadata.deletionTimestamp: {exists: true}
      say: no Pod is evicted because of the outage
