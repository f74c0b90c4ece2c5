control-plane-taint:
  thread: https://github.com/canonical/microk8s/issues/483
  question: Why is my Pod Pending on a cluster with one healthy node?
  answer: The node has the control plane's NoSchedule taint. Remove the taint or tolerate it.
  steps:
    - taint node node-1 node-role.kubernetes.io/control-plane:NoSchedule
    - Pod/web: {}
    - 5
  why: pod/web
  rules: [{scheduler.taint: {count: 1}}]
  mentions: [node-role.kubernetes.io/control-plane]

which-taint:
  thread: https://github.com/kubernetes/kubernetes/issues/127380
  question: The node looks fine. Which taint keeps Pods off it?
  answer: The taint is in the Node's spec. Remove it, or add a toleration.
  steps: [taint node node-1 dedicated=db:NoSchedule, 5]
  why: node/node-1
  mentions: ["dedicated=db:NoSchedule"]

unreachable-taint:
  thread: https://github.com/hystax/optscale/issues/568
  question: Why are all Pods Pending with an untolerated taint that I never set?
  answer: The node is down, so Kubernetes has tainted it as unreachable.
  nodes: 2
  steps:
    - stop: node-2
    - 70
    - Pod/web: {pod: {nodeSelector: {kubernetes.io/hostname: node-2}}}
    - 5
  why: pod/web
  rules: [{scheduler.taint: {count: 1}}, node.heartbeat.unreachable]

insufficient-cpu:
  thread: https://github.com/kahkhang/kube-linode/issues/42
  question: Why are some Pods Pending on my small cluster?
  answer: The requests of the other Pods leave too little room. Add a node or use a larger one.
  steps:
    - Deployment/web: {replicas: 3, container: {resources: {requests: {cpu: 950m}}}}
    - 15
  why: deploy/web
  rules: [{scheduler.insufficient-resources: {request: 950m, free: 100m}}]

full-node:
  thread: https://github.com/kahkhang/kube-linode/issues/42
  question: Why does the node get no more Pods?
  answer: Its Pods already request nearly all of its CPU.
  steps:
    - Deployment/web: {replicas: 3, container: {resources: {requests: {cpu: 950m}}}}
    - 15
  why: node/node-1
  mentions: [1900m]

extended-resource:
  thread: https://github.com/neondatabase/autoscaling/issues/913
  question: Why is the Pod Pending with "Insufficient" and the name of a device?
  answer: No node advertises that extended resource.
  nodes: 2
  steps:
    - taint node node-1 node-role.kubernetes.io/control-plane:NoSchedule
    - Pod/vm: {container: {resources: {limits: {example.com/kvm: 1}}}}
    - 5
  why: pod/vm
  rules: [{scheduler.exceeds-allocatable: {resource: example.com/kvm, allocatable: "0"}}]

host-port:
  thread: https://github.com/kubernetes/kubernetes/issues/49440
  question: Why is the second replica Pending after I scaled up?
  answer: The Pods use a hostPort, so each node can run only one of them.
  steps:
    - Deployment/web: {replicas: 2, container: {ports: [{containerPort: 80, hostPort: 80}]}}
    - 15
  why: deploy/web
  rules: [{scheduler.host-port: {count: 1}}]
  mentions: [80/TCP]

anti-affinity-rollout:
  thread: https://github.com/kubernetes/kubernetes/issues/116891
  question: Why is the rolling update stuck with a Pending Pod?
  answer: The old Pods occupy every node, and 25% maxUnavailable rounds down to 0. Set maxUnavailable to 1.
  nodes: 2
  steps:
    - Deployment/web:
        replicas: 2
        pod:
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
    - 15
    - set env deploy/web VERSION=2
    - 15
  why: deploy/web
  rules: [deployment.rolling-update-waits, {scheduler.pod-anti-affinity: {count: 2}}]
  mentions: [maxUnavailable 0]

daemon-set-taints:
  thread: https://github.com/kubernetes/kubernetes/issues/72017
  question: Why does the DaemonSet have fewer Pods than there are nodes?
  answer: Some nodes have taints that it does not tolerate.
  nodes: 2
  steps: [taint node node-2 dedicated=db:NoSchedule, {DaemonSet/agent: {}}, 15]
  why: ds/agent
  rules: [{daemonset.nodes.some-excluded: {eligible: 1, nodes: 2}}]
  mentions: [dedicated=db]

daemon-set-host-port:
  thread: https://github.com/kubernetes/kubernetes/issues/51785
  question: Why does my node exporter not start?
  answer: Another exporter already uses its hostPort.
  steps:
    - Pod/other: &exporter {container: {ports: [{containerPort: 9100, hostPort: 9100}]}}
    - 5
    - DaemonSet/exporter: *exporter
    - 10
  why: ds/exporter
  rules: [{scheduler.host-port: {count: 1}}]
  mentions: [default/other]

daemon-set-on-cordoned-node:
  thread: https://github.com/kubernetes-sigs/gcp-compute-persistent-disk-csi-driver/issues/40
  question: Why does a DaemonSet's Pod run on an unschedulable node?
  answer: DaemonSets ignore the unschedulable field. Only a custom taint or a selector keeps them off a node.
  steps: [cordon node-1, {DaemonSet/agent: {}}, 15]
  why: pod/agent-*
  mentions: [node.kubernetes.io/unschedulable]
