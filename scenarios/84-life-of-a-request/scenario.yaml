apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: life-of-a-request
spec:
  title: The life of an API request
  tags: [API server, authentication, authorization, RBAC, admission, validation]
  about: |
    Every change to a cluster is an HTTP request to the API server. The request passes authentication, authorization,
    mutating admission, validation and validating admission before it is stored in etcd. Any stage can refuse it.
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 1m30s
  steps:
    - at: 0s
      open: apiserver
      hide: [controller-manager, scheduler, etcd, nodes]
      say: Every change to a cluster is an HTTP request to the API server. Watch the stages that a request passes.
    - at: 8s
      say: kubectl sends a Pod to the API server. This is a dry run, which passes every stage but stores nothing.
      kubectl: run hello --image=nginx:1.27 --dry-run=server
    - at: 20s
      say: The user jane sends the same request. She has no permissions.
      kubectl: run hello --image=nginx:1.27 --as=jane
      refused: forbidden
      ask:
        - question: Which stage refuses her request?
          choices:
            - text: Authentication
              say: Authentication only establishes who sent the request, and that succeeds.
            - text: Authorization
              right: true
              say: No RBAC rule allows jane to create Pods. The later stages do not run.
            - text: Validation
              say: The Pod is valid, but the request does not get that far.
    - at: 40s
      say: You send a Pod with the name Hello_World. A name must not contain capital letters or underscores.
      kubectl: run Hello_World --image=nginx:1.27
      refused: Invalid value
      ask:
        - question: Does mutating admission, which adds fields to the Pod, still run?
          choices:
            - text: Yes, it runs before validation
              right: true
              say: Validation comes later, so that it also checks the fields that admission added.
            - text: No, validation runs first
              say: Then an admission plugin could make a Pod invalid without being noticed.
    - at: 1m
      hide: [controller-manager, scheduler, nodes]
      say: A ConfigMap passes every stage. The API server stores it in etcd, the cluster's database.
      kubectl: create configmap settings --from-literal=color=blue
    - at: 1m20s
      hide: [scheduler]
      say: You create a Deployment. The requests that follow come from other components, and pass the same stages.
      kubectl: create deployment web --image=nginx:1.27
  expect:
    - never: {get: pods}
      by: 1m19s
      say: neither the dry run nor the refused requests stored a Pod
    - stays: {get: configmap/settings, where: {data.color: blue}}
      by: 1m5s
      say: the ConfigMap is stored
