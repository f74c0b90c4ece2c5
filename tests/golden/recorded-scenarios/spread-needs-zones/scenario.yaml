apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: spread-needs-zones}
spec:
  title: Spreading over zones that do not exist yet
  replayable: true
  replay: {minNodes: 3}
  until: 60s
  about: >-
    The strict Deployment wants three zones (DoNotSchedule, minDomains 3). With two zones, each takes
    only maxSkew Pods. The relaxed Deployment (ScheduleAnyway) runs even without zone labels.
  steps:
    - kubectl: [apply -f strict.yaml, apply -f relaxed.yaml]
    - at: 15s
      kubectl:
        - label node node-1 topology.kubernetes.io/zone=a
        - label node node-2 topology.kubernetes.io/zone=b
    - at: 36s
      kubectl: label node node-3 topology.kubernetes.io/zone=c
  expect:
    - say: the three relaxed Pods are ready before any zone exists
      stays: {get: deployment/relaxed, where: {status.readyReplicas: 3}}
      by: 14s
    - say: two zones allow only two of the five strict Pods
      always: {get: deployment/strict, where: {status.replicas: 5, status.readyReplicas: 2}}
      from: 26s
      by: 35s
    - say: with the third zone, all five strict Pods are ready
      stays: {get: deployment/strict, where: {status.readyReplicas: 5}}
      by: 52s
