apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: report-that-is-not-written
spec:
  title: No report since the holidays
  question: |
    "The sales report should be written every minute, and the last one is from before the holidays. Nobody has changed
    the program. I would like to see one now, and then they should come by themselves again. Do not change the program."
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
      say: One is due every minute
    - now:
        get: cronjob/sales-report
        where:
          spec.jobTemplate.spec.template.spec.containers[0].command: {contains: echo sales are fine}
      say: The program is unchanged
  hints:
    - A CronJob makes a Job at every date of its schedule. `kubectl get cronjobs,jobs`
    - Read the columns of the CronJob one by one. It has not run late; it has not run at all.
    - SUSPEND is True. Somebody wanted peace over the holidays.
    - "Set `spec.suspend` to false, and wait for the next minute."
  solution:
    - 'patch cronjob sales-report -p ''{"spec":{"suspend":false}}'''
  because: |
    A suspended CronJob keeps its schedule and makes no Jobs. Of the dates that it missed, only the last is made up for,
    unless startingDeadlineSeconds says that it is too late.
  otherSolutions:
    - say: One by hand, and the field is removed
      run: >-
        kubectl create job now --from=cronjob/sales-report && kubectl patch cronjob sales-report -p 'spec: {suspend:
        null}'
    - say: Another spelling of every minute
      run: >-
        kubectl patch cronjob sales-report -p 'spec: {suspend: false, schedule: "*/1 * * * *"}'
  mistakes:
    - say: Only one by hand
      run: kubectl create job now --from=cronjob/sales-report
      misses: A report
    - say: Every hour
      run: >-
        kubectl patch cronjob sales-report -p 'spec: {suspend: false, schedule: "1 * * * *"}'
      misses: One is due
