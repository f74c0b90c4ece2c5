apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: impatient-probe
spec:
  title: A healthy program is killed every half minute
  question: |
    "The recommendation engine reads its model for 45 seconds and then runs for weeks, on my laptop. Here it is
    restarted over and over, and its log shows no error at all. Keep the liveness probe, please: last year the program
    hung for a night. The probe must still detect a hang within about 15 minutes."
  cluster:
    nodes: 1
  until: 3m
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/recommendations
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
          spec.template.spec.containers[0].command[2]: {matches: 'sleep 45\s+touch'}
          anyOf:
            - spec.template.spec.containers[0].readinessProbe.exec.command: {contains: {contains: model-is-read}}
            - spec.template.spec.containers[0].startupProbe.exec.command: {contains: {contains: model-is-read}}
      say: The engine has read its model and is available
    - now:
        get: deployment/recommendations
        where:
          spec.template.spec.containers[0].livenessProbe.exec.command:
            contains: {contains: model-is-read}
            not: {contains: {matches: '\b(true|touch|echo|exit 0)\b|(\|\||;) *:'}}
          spec.template.spec.containers[0].livenessProbe.initialDelaySeconds: {atMost: 600}
          anyOf:  # The period times the threshold is at most 15 minutes.
            - spec.template.spec.containers[0].livenessProbe.periodSeconds: {atMost: 5}
              spec.template.spec.containers[0].livenessProbe.failureThreshold: {atMost: 180}
            - spec.template.spec.containers[0].livenessProbe.periodSeconds: {atMost: 10}
              spec.template.spec.containers[0].livenessProbe.failureThreshold: {atMost: 90}
            - spec.template.spec.containers[0].livenessProbe.periodSeconds: {atMost: 30}
              spec.template.spec.containers[0].livenessProbe.failureThreshold: {atMost: 30}
            - spec.template.spec.containers[0].livenessProbe.periodSeconds: {atMost: 60}
              spec.template.spec.containers[0].livenessProbe.failureThreshold: {atMost: 15}
            - spec.template.spec.containers[0].livenessProbe.periodSeconds: {atMost: 180}
              spec.template.spec.containers[0].livenessProbe.failureThreshold: {atMost: 5}
      say: A program that hangs is still found by a liveness probe, within minutes
  hints:
    - Somebody ends the container. `kubectl describe pod` says who, and why, under Events.
    - "The probe fails while the model is read. Work out when it gives up: initialDelaySeconds, periodSeconds,
      failureThreshold."
    - A startupProbe holds the liveness probe back until it has succeeded once. That is better than a long
      initialDelaySeconds, which counts after each restart, too.
    - "Add a startupProbe with the same command, `periodSeconds: 5` and `failureThreshold: 30`."
  solution:
    - patch deployment recommendations --patch '{"spec":{"template":{"spec":{"containers":[{"name":"engine","startupProbe":{"exec":{"command":["cat","/tmp/model-is-read"]},"periodSeconds":5,"failureThreshold":30}}]}}}}'
  because: |
    A liveness probe does not ask whether a program is ready but whether it is worth keeping. Three failures in a row,
    five seconds apart, end this one after 20 seconds, and it needs 45. The log shows no error since there is none.
  otherSolutions:
    - say: The probe begins later
      run: >-
        kubectl patch deployment/recommendations -p 'spec: {template: {spec: {containers: [{name: engine, livenessProbe:
        {initialDelaySeconds: 60}}]}}}'
    - say: The probe has more patience, and another command
      run: >-
        kubectl patch deployment/recommendations -p 'spec: {template: {spec: {containers: [{name: engine, livenessProbe:
        {failureThreshold: 15, exec: {command: [sh, -c, test -f /tmp/model-is-read]}}}]}}}'
  mistakes:
    - say: A probe that always succeeds
      run: >-
        kubectl patch deployment/recommendations -p 'spec: {template: {spec: {containers: [{name: engine, livenessProbe:
        {exec: {command: ["true"]}}}]}}}'
      misses: A program that hangs
    - say: A probe that begins after a day
      run: >-
        kubectl patch deployment/recommendations -p 'spec: {template: {spec: {containers: [{name: engine, livenessProbe:
        {initialDelaySeconds: 86400}}]}}}'
      misses: A program that hangs
    - say: Without a readiness probe it looks well between two restarts
      run: >-
        kubectl patch deployment/recommendations -p 'spec: {template: {spec: {containers: [{name: engine,
        readinessProbe: null}]}}}'
      misses: The engine
    - say: A probe that needs two hours to fail
      run: >-
        kubectl patch deployment/recommendations -p 'spec: {template: {spec: {containers: [{name: engine, livenessProbe:
        {periodSeconds: 120, failureThreshold: 60}}]}}}'
      misses: A program that hangs
