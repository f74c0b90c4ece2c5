title: CKA preparation for cluster administrators
about: >-
  This course follows the exam's domains and builds on the first class. It does not cover kubeadm or installing network
  and storage plugins, which need real machines. It is not official CNCF material, so compare it with the current
  curriculum.
assumes:
  - You have taken the first class, or have worked with Pods, Deployments and Services.
  - You can read and edit YAML, and work in a Linux shell.
  - Two exercises need an installed kubesim. One of them also needs helm.
chapters:
  - title: "Architecture: nodes and static Pods"
    outcome: You can inspect a node, and manage static Pods.
    minutes: 35
    steps:
      - practice/on-a-node
      - lesson/static-pod
      - exercise/pod-that-always-comes-back
  - title: "Architecture: authentication and RBAC"
    outcome: You can manage kubeconfig contexts, client certificates and RBAC permissions.
    minutes: 45
    steps:
      - exercise/context-for-staging
      - lesson/forbidden
      - exercise/wrong-role-for-jane
      - exercise/badge-for-jane
  - title: "Architecture: maintenance and etcd"
    outcome: You can drain a node, and back up and restore etcd.
    minutes: 75
    steps:
      - lesson/drain
      - exercise/drain-that-is-refused
      - lesson/cluster-upgrade
      - lesson/apiserver-dies
      - lesson/etcd-without-majority
      - exercise/snapshot-before-the-storm
      - lesson/etcd-restore
      - exercise/back-to-last-night
  - title: "Architecture: Helm, Kustomize and API extensions"
    outcome: You can use Helm and Kustomize, and extend the API with custom resources and admission policies.
    minutes: 70
    about: The exercise with a Helm chart requires helm to be installed.
    steps:
      - exercise/overlay-for-production
      - exercise/chart-with-other-values
      - lesson/custom-resource
      - exercise/kind-that-nobody-knows
      - lesson/admission-policy
      - exercise/policy-without-teeth
  - title: Workloads and scheduling
    outcome: You can control scheduling with requests, taints, affinity and priorities, and set up autoscaling.
    minutes: 85
    steps:
      - lesson/pending-for-lack-of-cpu
      - exercise/pending-for-lack-of-memory
      - exercise/machine-for-one-purpose
      - exercise/node-without-a-collector
      - exercise/pods-that-avoid-each-other
      - lesson/preemption
      - exercise/important-and-waiting
      - lesson/autoscaler-load-wave
      - exercise/autoscaler-that-knows-nothing
  - title: Storage
    outcome: You can bind, resize and retain PersistentVolumes.
    minutes: 75
    steps:
      - exercise/claim-without-a-volume
      - exercise/claim-that-fits-no-volume
      - exercise/disk-that-is-too-small
      - lesson/reclaim-policy
      - exercise/data-that-must-outlive
      - exercise/volume-that-is-still-taken
      - lesson/one-disk-two-nodes
      - exercise/one-disk-for-two
  - title: Services and networking
    outcome: You can route traffic with Services, Ingress and Gateway API, and restrict it with NetworkPolicies.
    minutes: 85
    steps:
      - exercise/two-for-one-port
      - lesson/load-balancer
      - exercise/address-that-stays-pending
      - lesson/ingress
      - exercise/front-door-without-a-sign
      - exercise/from-ingress-to-gateway
      - lesson/network-policy
      - exercise/way-out-that-forgets-the-names
  - title: Troubleshooting nodes
    outcome: You can find out why a node is not Ready, and fix it.
    minutes: 45
    steps:
      - lesson/kubelet-down
      - exercise/node-that-fell-silent
      - lesson/container-runtime-crash
      - exercise/ghost-on-a-dead-machine
      - exercise/who-eats-the-memory
  - title: Troubleshooting the control plane
    outcome: You can tell from the symptoms which control plane component has failed, and fix it.
    minutes: 65
    steps:
      - lesson/scheduler-down
      - exercise/scheduler-that-does-not-start
      - lesson/controller-manager-down
      - lesson/apiserver-down
      - lesson/webhook-down
      - exercise/webhook-that-is-gone
      - exercise/namespace-that-will-not-go
  - title: Troubleshooting applications
    outcome: You can find out why a DNS name or a Service does not work.
    minutes: 50
    steps:
      - lesson/dns-down
      - exercise/names-that-nobody-knows
      - lesson/stale-proxy
      - exercise/knocking-at-the-wrong-door
      - exercise/repaired-and-still-broken
