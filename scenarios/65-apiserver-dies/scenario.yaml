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
  parameters:
    etcdMembers: {title: The number of etcd members, default: 1, values: [1, 3, 5]}
  cluster:
    nodes: 3
    apiservers: 2
    etcdMembers: ${etcdMembers}
  until: 4m
  steps:
    - at: 0s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 5s
          show: [deployment/web]
          mark: apiserver
          title: Two API servers
          say: >-
            All components read and change objects through an **API server**. This cluster has two, and each component
            is connected to one of them.
          ask:
            question: apiserver-0 is about to crash. What must apiserver-1 do before it can serve its clients?
            choices:
              - text: Copy the data
                say: The data is in etcd.
              - text: Be elected leader
                say: Schedulers and controller managers elect a leader. API servers do not.
              - text: Nothing
                right: true
                say: All API servers are active at the same time.
        - mark: etcd
          title: One database
          say: >-
            Both API servers store their objects in the same database, **etcd**. So any of them can answer any request.
    - at: 1m
      fault:
        crash: apiserver/apiserver-0
      stops:
        - see: fault
          mark: apiserver
          title: A process crashes
          say: >-
            The process apiserver-0 crashes. Its machine is still up and resets the connections, so its clients get an
            error at once.
        - see: connection_moved
          all: true
          mark: controller-manager
          title: Failover
          say: >-
            After {elapsed:duration}, its clients, such as the controller manager, are connected to apiserver-1. This
            switch is called **failover**.
    - at: 1m5s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: deployment.complete
          title: One is enough
          say: You scale to {replicas} Pods, and they start as usual. One API server is enough.
    - at: 1m30s
      fault:
        restart: apiserver/apiserver-0
      stops:
        - see: fault
          after: 10s
          mark: apiserver
          title: Connections stay
          say: apiserver-0 restarts. Every component keeps its working connection to apiserver-1.
    - at: 2m
      fault:
        crash: apiserver-1
      stops:
        - see: fault
          mark: apiserver
          title: A machine fails
          say: >-
            Now the whole machine of apiserver-1 fails. It sends no error, so all components keep waiting for its
            responses.
    - at: 2m1s
      kubectl: scale deployment/web --replicas=7
      stops:
        - see: scaled deployment
          after: 2s
          mark: deployment/web
          title: No reaction
          say: >-
            You scale to {new} Pods through apiserver-0. The controller manager, which creates Pods, is still waiting
            for apiserver-1.
          ask:
            question: The controller manager is still connected to the failed machine. Will it miss this change?
            choices:
              - text: No, it receives it late
                right: true
                say: After reconnecting, it asks for all changes since the last one that it received.
              - text: Yes, the change is lost
                say: The change is stored in etcd, and the other API server can send it.
        - see: created pod
          all: true
          within: 2s
          mark: controller-manager
          title: A timeout
          say: >-
            After about 10 s without a response, the controller manager connects to apiserver-0. It receives your
            change, and creates Pods {pods}.
          note: >-
            The real controller manager and scheduler exit at this point and are restarted, which takes a few more
            seconds.
        - see: pod_bound pod
          all: true
          within: 2s
          after: 10s
          title: The nodes wait longer
          say: >-
            The scheduler has chosen nodes for Pods {pods}, but they do not start. The nodes are still waiting for
            apiserver-1.
        - see: deployment.complete
          after: 6s
          mark: node/*
          title: Recovery
          say: >-
            The nodes time out and reconnect too, and all {replicas} Pods run. No change is lost, but a failed machine
            takes longer to notice than a crashed process.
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
