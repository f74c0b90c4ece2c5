apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: week
spec:
  title: A week of daily load and nightly backups
  about: |
    The cluster's clock starts at 9:00. On five working days a queue is long until 17:00, and a HorizontalPodAutoscaler
    scales its workers. A CronJob runs a backup every night. The simulation skips the idle time between these events.
  cluster:
    nodes: 3
    addons: [custom-metrics]
  until: 7d
  steps:
    - kubectl: apply -f application.yaml
    - at: 8h
      kubectl: &quiet >-
        patch configmap external-metrics -p '{"data": {"queue_length": "20"}}'
    - at: 1d
      kubectl: &busy >-
        patch configmap external-metrics -p '{"data": {"queue_length": "120"}}'
    - {at: 1d8h, kubectl: *quiet}
    - {at: 2d, kubectl: *busy}
    - {at: 2d8h, kubectl: *quiet}
    - {at: 3d, kubectl: *busy}
    - {at: 3d8h, kubectl: *quiet}
    - {at: 4d, kubectl: *busy}
    - {at: 4d8h, kubectl: *quiet}
  expect:
    - always: {get: deployment/worker, where: {spec.replicas: 4}}
      from: 4d1m
      by: 4d8h4m
      say: four workers run during the last working day, and for the stabilization window after it
    - always: {get: deployment/worker, where: {spec.replicas: 1}}
      from: 4d8h6m
      say: one worker runs at the weekend
    - eventually: {get: jobs, count: 3}
      from: 6d23h
      say: after seven backups, the CronJob has kept only its last three Jobs
