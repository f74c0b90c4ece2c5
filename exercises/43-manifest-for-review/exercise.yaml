apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: manifest-for-review
spec:
  title: A backup that must be reviewed first
  question: |
    "Every night at half past two the image `example.com/backup:3` should run, and never twice at the same time. It needs the
    key from the Secret `backup-key` as the variable KEY. Write that as a manifest, backup.yaml. Do not apply it: the
    security team wants to read it first."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - file:
        path: backup.yaml
        where:
          kind: CronJob
          apiVersion: batch/v1
          spec.schedule: {matches: '^30 +0?2( +(\*|\?|\*/1)){3}$'}
          spec.jobTemplate.spec.template.spec.containers[0].image: example.com/backup:3
          spec.jobTemplate.spec.template.spec.restartPolicy: {oneOf: [OnFailure, Never]}
          spec.suspend: {not: true}
          metadata.name: {exists: true}
      say: The manifest describes a backup at half past two
    - file:
        path: backup.yaml
        where:
          spec.concurrencyPolicy: {oneOf: [Forbid, Replace]}
          spec.jobTemplate.spec.parallelism: {atMost: 1}
      say: Two backups never run at the same time
    - file:
        path: backup.yaml
        where:
          spec.jobTemplate.spec.template.spec.containers[0].env[KEY].valueFrom.secretKeyRef.name: backup-key
          spec.jobTemplate.spec.template.spec.containers[0].env[KEY].valueFrom.secretKeyRef.key: key
      say: The key comes from the Secret
    - never:
        get: cronjobs
      say: Nothing was applied
  hints:
    - "`kubectl create cronjob backup --image=IMAGE --schedule='…' --dry-run=client -o yaml > backup.yaml` writes a first
      version, and sends nothing to the cluster."
    - "The schedule has minute, hour, day, month and weekday: `30 2 * * *`."
    - "`kubectl explain cronjob.spec` names the field for what happens when the last run still goes on."
    - "`concurrencyPolicy: Forbid`, and in the container an `env` with `valueFrom.secretKeyRef`."
  files:
    backup.yaml: |
      apiVersion: batch/v1
      kind: CronJob
      metadata:
        name: backup
      spec:
        schedule: 30 2 * * *
        concurrencyPolicy: Forbid
        jobTemplate:
          spec:
            template:
              spec:
                restartPolicy: OnFailure
                containers:
                  - name: backup
                    image: example.com/backup:3
                    env:
                      - name: KEY
                        valueFrom:
                          secretKeyRef: {name: backup-key, key: key}
  because: |
    A manifest is a file like any other: it can be read, discussed and kept in a version control system before it changes a
    cluster. With `--dry-run=client -o yaml` most commands of kubectl write one. The key itself stays in the Secret.
  otherSolutions:
    - say: JSON, made by kubectl
      run: >-
        kubectl create cronjob nightly --image=example.com/backup:3 --schedule='30 02 * * *' --dry-run=client -o yaml |
        kubectl patch --local -f - -o json -p 'spec: {concurrencyPolicy: Forbid, jobTemplate: {spec: {template: {spec:
        {containers: [{name: nightly, env: [{name: KEY, valueFrom: {secretKeyRef: {name: backup-key, key:
        key}}}]}]}}}}}' > backup.yaml
    - say: A new run replaces the one before
      run: >-
        echo '{apiVersion: batch/v1, kind: CronJob, metadata: {name: backup}, spec: {schedule: 30 2 * * *,
        concurrencyPolicy: Replace, jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name:
        backup, image: "example.com/backup:3", env: [{name: KEY, valueFrom: {secretKeyRef: {name: backup-key, key:
        key}}}]}]}}}}}}' > backup.yaml
  mistakes:
    - say: Half past two in the afternoon
      run: >-
        kubectl create cronjob backup --image=example.com/backup:3 --schedule='30 14 * * *' --dry-run=client -o yaml >
        backup.yaml
      misses: The manifest
    - say: It is applied
      run: kubectl create cronjob backup --image=example.com/backup:3 --schedule='30 2 * * *' -o yaml > backup.yaml
      misses: Nothing was
