title: Inside the control plane
about: >-
  See how the controllers, the API server, the scheduler, the nodes and etcd work, one component at a time. In each
  chapter you step through a lesson, then change a live cluster. You should know what a container and a Pod are.
chapters:
  - title: Desired and actual state
    minutes: 10
    steps:
      - lesson/desired-and-actual-state
      - practice/change-the-spec
  - title: The life of a request
    minutes: 15
    steps:
      - lesson/life-of-a-request
      - practice/request-stages
  - title: List and watch
    minutes: 15
    steps:
      - lesson/informer-cache
      - practice/watch-events
  - title: Rolling update
    minutes: 15
    steps:
      - lesson/rolling-update
      - practice/one-reconcile
  - title: Filter and score
    minutes: 20
    steps:
      - lesson/choosing-a-node
      - practice/filter-and-score
  - title: Heartbeats and node failure
    minutes: 15
    steps:
      - lesson/node-failure
      - practice/heartbeats
  - title: Services and kube-proxy
    minutes: 15
    steps:
      - lesson/path-of-a-packet
      - practice/service-rules
  - title: etcd, Raft and quorum
    minutes: 15
    steps:
      - lesson/etcd-leader-dies
      - practice/quorum
