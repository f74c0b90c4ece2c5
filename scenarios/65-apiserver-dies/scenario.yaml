apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: apiserver-dies
spec:
  title: API server failover
  tags: [kube-apiserver, high availability, failover, watch, resourceVersion]
  about: |
    API servers are stateless: all data is in etcd. You can therefore run two behind a load balancer. When one fails,
    its clients reconnect to the other and resume their watches from the last resourceVersion they received.
  seed: 1
  cluster:
    nodes: 3
    apiservers: 2
  until: 4m
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
    - at: 1m
      say: One API server process crashes. Its machine refuses connections, so clients notice immediately.
      fault:
        crash: apiserver/apiserver-0
      ask:
        - question: What must happen before the other API server can serve requests?
          choices:
            - text: It must copy the data
              say: The data is in etcd.
            - text: It must be elected leader
              say: Schedulers and controller managers use leader election. API servers do not.
            - text: Nothing, it is already serving
              right: true
              say: All API servers are active at the same time.
    - at: 1m5s
      say: The other API server handles the request.
      kubectl: scale deployment/web --replicas=5
    - at: 1m30s
      say: The first API server restarts. Clients keep their existing connections to the second.
      fault:
        restart: apiserver/apiserver-0
    - at: 2m
      say: Now the machine of the second API server fails. Its clients get no error and must wait for a timeout.
      fault:
        crash: apiserver-1
    - at: 2m1s
      kubectl: scale deployment/web --replicas=7
      ask:
        - question: The controllers are still connected to the failed machine. Will they miss this change?
          choices:
            - text: No, they receive it late
              right: true
              say: After reconnecting, they resume their watches from the last resourceVersion they received.
            - text: Yes, the event is lost
              say: The change is stored in etcd, and the other API server can send it.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 5
      from: 1m5s
      by: 1m10s
      say: the cluster works normally with one API server
    - always:
        get: deployment/web
        where:
          status.replicas: 5
      from: 1m10s
      by: 2m7s
      say: the controllers receive no watch events until their connection times out
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 7
      from: 2m1s
      by: 2m50s
      say: after reconnecting, they reconcile the change
    - always:
        get: nodes
        where:
          status.conditions[Ready].status: "True"
        count: 3
      say: every node stays Ready
