apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: zone-outage
spec:
  title: Zone outage and topology spread constraints
  tags: [zone, topologySpreadConstraints, high availability, eviction, taint]
  about: |
    Six Pods are spread over three zones with two nodes each. Zone b loses power. Its nodes stop sending heartbeats,
    become NotReady and get a NoExecute taint, one at a time. Five minutes later, their Pods are replaced
    in the other zones.
  seed: 1
  parameters:
    returnAt: {title: When the zone returns, default: 10m, min: 1m, max: 11m}
    whenUnsatisfiable: {title: The spread constraint, default: ScheduleAnyway, values: [ScheduleAnyway, DoNotSchedule]}
  cluster:
    nodes:
      - {name: a-1, labels: {topology.kubernetes.io/zone: a}}
      - {name: a-2, labels: {topology.kubernetes.io/zone: a}}
      - {name: b-1, labels: {topology.kubernetes.io/zone: b}}
      - {name: b-2, labels: {topology.kubernetes.io/zone: b}}
      - {name: c-1, labels: {topology.kubernetes.io/zone: c}}
      - {name: c-2, labels: {topology.kubernetes.io/zone: c}}
  until: 12m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 5s
          show: [deployment/web]
          mark: node/b-*
          title: Three zones
          say: >-
            A **zone** is a group of nodes that can fail together, such as a data center. This cluster has the zones a,
            b and c.
        - after: 5s
          mark: scheduler
          title: The Pods are spread
          say: >-
            The Deployment has a **topology spread constraint**, which makes the scheduler prefer the zone with the
            fewest of its Pods. As a result, all zones have the same number.
          note: With `ScheduleAnyway`, as here, this is only a preference. `DoNotSchedule` would enforce it.
          ask:
            question: Zone b loses power. How many of the six Pods keep serving?
            accept: [4, four, 4 of 6]
            answer: Four. Each zone had two Pods.
    - at: 1m
      fault: {crash: b-1}
      stops: []
    - at: 1m
      fault: {crash: b-2}
      stops:
        - see: fault
          after: 15s
          mark: node/b-*
          title: Zone b loses power
          say: >-
            Both nodes are off, but the API still shows them and their Pods as Ready. A grace period of 50 seconds has
            been running since each node's last **heartbeat**, its regular report.
        - see: pod_unready pod
          all: true
          within: 2s
          after: 0s
          mark: deployment/web
          title: The failure is detected
          say: >-
            When its grace period ends, each node is marked Unknown and gets a NoSchedule **taint**, which blocks new
            Pods. Only {ready} of the {replicas} Pods are still ready.
        - see: taint-eviction.countdown
          after: 5s
          mark: node/b-*
          title: One node at a time
          say: >-
            A second taint, **NoExecute**, evicts a node's Pods after {seconds:duration}. Only one node of a zone gets
            it every 10 seconds, so the other node still has only NoSchedule.
        - see: pod_ready pod
          all: true
          after: 5s
          title: Replacements
          say: >-
            The old Pods are deleted, and Pods {pods} replace them in the other zones. All {replicas} replicas are ready
            again.
          ask:
            question: Power is restored in zone b. Do Pods move back there?
            choices:
              - text: Yes, to restore the spread
                say: Kubernetes never moves a Pod. Only new Pods can be placed there.
              - text: No, they stay where they are
                right: true
                say: Spread constraints are only evaluated when a Pod is scheduled.
    - at: ${returnAt}
      fault: {restart: b-1}
      stops: []
    - at: ${returnAt}
      fault: {restart: b-2}
      stops:
        - see: fault
          after: 1m
          mark: node/b-*
          title: Zone b stays empty
          say: >-
            The nodes are Ready, but they have no Pods. The constraint applies only when a Pod is scheduled.
          note: Even a rollout may leave the zones uneven, because the old Pods still count while it runs.
  expect:
    - eventually:
        get: deployment/web
        where: {status.availableReplicas: 6}
      by: 1m
      say: all six replicas are available
    - eventually:
        get: nodes
        where: {"status.conditions[Ready].status": Unknown}
        count: 2
      from: 1m
      by: 2m
      say: within a minute, both nodes are marked Ready=Unknown
    - eventually:
        get: deployment/web
        where: {status.availableReplicas: 4}
      from: 1m
      by: 2m
      say: a third of the replicas become unavailable
    - never:
        get: deployment/web
        where: {status.availableReplicas: {atMost: 3}}
      from: 30s
      say: at least four replicas stay available
    - eventually:
        get: deployment/web
        where: {status.availableReplicas: 6}
      from: 2m
      by: 7m30s
      say: six replicas are available again
    - stays:
        get: nodes
        where: {"status.conditions[Ready].status": "True"}
        count: 6
      from: 10m
      by: 11m
      say: the zone recovers, but no Pod moves back
