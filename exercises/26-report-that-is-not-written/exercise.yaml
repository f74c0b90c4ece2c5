apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: report-that-is-not-written
spec:
  title: The sales report CronJob no longer runs
  tags: [CronJob, Job, suspend, schedule]
  question: |
    "The CronJob sales-report should write a report every minute, but the last one is from before the holidays. Please
    get it running on that schedule again, and wait until one scheduled report has been written. Do not change the Job's
    image or command."
  cluster:
    nodes: 1
  until: 2m30s
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - eventually:
        get: cronjob/sales-report
        where:
          status.lastSuccessfulTime: {exists: true}
          status.lastScheduleTime: {exists: true}
      say: A report was written on schedule
    - now:
        get: cronjob/sales-report
        where:
          spec.schedule: {matches: '^((\*|0-59|0/1)(/1)?( +(\*|\?|\*/1)){4}|@every (1m|1m0s|60s))$'}
          spec.suspend: {not: true}
      say: The CronJob is scheduled to run every minute
    - unchanged:
        get: cronjob/sales-report
        only:
          - spec.jobTemplate.spec.template.spec.containers[0].image
          - spec.jobTemplate.spec.template.spec.containers[0].command
          - spec.jobTemplate.spec.template.spec.containers[0].args
      say: The image and the command are unchanged
  hints:
    - A CronJob creates a Job at each time in its schedule. Look at `kubectl get cronjobs,jobs`.
    - "Read each column for the CronJob. Its Jobs are not late or failing: none are being created."
    - SUSPEND is True. The CronJob was suspended for the holidays and never resumed.
    - "Set `spec.suspend` to false, and wait for the next minute."
  solution:
    - 'patch cronjob sales-report -p ''{"spec":{"suspend":false}}'''
  because: |
    A suspended CronJob keeps its schedule but creates no Jobs. When you resume it, the controller starts only the most
    recent missed run, and only if startingDeadlineSeconds has not passed.
  otherSolutions:
    - say: One manual Job, and the suspend field is removed
      run: >-
        kubectl create job now --from=cronjob/sales-report && kubectl patch cronjob sales-report -p 'spec: {suspend:
        null}'
    - say: A different cron expression for every minute
      run: >-
        kubectl patch cronjob sales-report -p 'spec: {suspend: false, schedule: "*/1 * * * *"}'
  mistakes:
    - say: Only one manual Job
      run: kubectl create job now --from=cronjob/sales-report
      misses: A report
    - say: An hourly schedule
      run: >-
        kubectl patch cronjob sales-report -p 'spec: {suspend: false, schedule: "1 * * * *"}'
      misses: The CronJob is scheduled
