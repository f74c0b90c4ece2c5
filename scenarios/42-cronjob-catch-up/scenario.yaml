apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: cronjob-catch-up
spec:
  title: "CronJob: missed schedules"
  tags: [CronJob, Job, startingDeadlineSeconds, concurrencyPolicy, kube-controller-manager]
  about: |
    A CronJob creates a report every five minutes. The controller manager is down for twenty minutes, so four scheduled
    runs are missed. After its restart, only the most recent one is started; the others are skipped.
  replayable: true
  replay:
    clockPeriod: 5m
  seed: 1
  parameters:
    restartAt: {title: When the controller manager starts again, default: 26m, min: 6m, max: 34m}
    duration: {title: How long a report takes, default: 20s, values: [20s, 1m, 90s, 2m, 4m, 5m, 6m, 7m, 10m, 15m, 20m]}
  cluster:
    nodes: 1
    images:
      "example.com/report:1": {runsFor: "${duration}"}
  until: 35m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/report.yaml
      stops:
        - see: cronjob.next-run
          after: 1s
          figure: kubelet
          show: [cronjob/report]
          mark: schedule
          title: A schedule
          say: >-
            A **CronJob** describes a task that runs on a schedule. `*/5 * * * *` means every five minutes, and it is
            now 9:00.
        - see: created job
          after: 15s
          mark: run
          title: The first run
          say: >-
            At 9:05, the CronJob controller creates a **Job**, an object that runs a Pod to completion. The controller
            is part of the controller manager.
          note: The number in its name, `{name}`, is the scheduled minute, so no run is started twice.
        - see: job.finished
          after: 5s
          mark: exit
          title: The report is done
          say: The Pod has completed, and the controller waits for 9:10. In a moment, the controller manager will crash.
          ask:
            question: The controller manager is down. Which component starts the report for 9:10?
            choices:
              - text: None, the run is missed
                right: true
                say: The CronJob controller is part of the controller manager.
              - text: The cron daemon on a node
                say: CronJobs do not use cron on the nodes.
              - text: The scheduler
                say: The scheduler assigns Pods to nodes. It does not run anything on a timetable.
    - at: 6m
      fault: {crash: controller-manager}
      stops:
        - see: fault
          after: 2m
          mark: outage
          title: The controller is down
          say: >-
            The controller manager has crashed. The CronJob is only an object in the API, and cannot start anything.
        - after: 17m45s
          mark: schedule
          title: Four runs are missed
          say: >-
            It is almost 9:26, and the last run is still that of 9:05. No Job was created at 9:10, 9:15, 9:20 or 9:25.
    - at: ${restartAt}
      fault: {restart: controller-manager}
      stops:
        - see: created job
          after: 15s
          mark: run
          title: One missed run starts
          say: >-
            The restarted controller creates one Job, for the most recent missed time. The three earlier runs are
            skipped.
          ask:
            question: Which field would skip a run that is more than 30 seconds late?
            choices:
              - text: activeDeadlineSeconds
                say: That limits how long a Job may run.
              - text: startingDeadlineSeconds
                right: true
                say: Without it, the most recent missed run is started, however late it is.
              - text: concurrencyPolicy
                say: That controls whether Jobs may overlap.
        - see: created job
          after: 30s
          mark: run
          title: Back on schedule
          say: The run of 9:30 starts on time. A CronJob does not guarantee every run, so its task must cope with gaps.
  expect:
    - eventually:
        get: jobs
        count: 1
      by: 5m5s
      say: the first Job is created at 9:05
    - always:
        get: jobs
        count: 1
      from: 6m
      by: 26m
      say: no Job is created while the CronJob controller is down
    - eventually:
        get: jobs
        count: 2
      from: 26m
      by: 27m
      say: one Job is created, for the most recent of the four missed runs
      timing:
        earlier: 18s
        because: minikube disables leader election, and kubesim's restarted component waits for the old Lease to expire
    - stays:
        get: jobs
        count: {min: 3, max: 4}
      by: 30m10s
      say: after that, a Job is created every five minutes again
