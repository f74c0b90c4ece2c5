# yaml-language-server: $schema=./.scenario.schema.json
# This scenario contains the values of Secrets or passwords. Replace them before you share it.
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: "rush"
spec:
  title: Can backend keep up with a wave of requests?
  about: >-
    The requests to frontend rise from 1 to 12 a second. Each of them also reaches backend, where one Pod answers up to 4 a second.
    A HorizontalPodAutoscaler (HPA) adds Pods while their CPU use is above its target.
  parameters:  # The student's settings.
    maxReplicas: {title: Most Pods of each HPA, field: maxReplicas, values: [2, 4, 8], default: 2}
    cpuTarget: {title: CPU target, field: averageUtilization, unit: "%", values: [20, 50, 80], default: 80}
  cluster:
    nodes:
      - {name: node-1, cpu: 4, memory: 16Gi}
      - {name: node-2, cpu: 4, memory: 16Gi}
      - {name: node-3, cpu: 4, memory: 16Gi}
    addons: [metrics-server]
  until: 6m
  steps:
    - kubectl:
        - apply -f app.yaml  # There, `requestCpu` in an annotation is the CPU time that one request takes.
        # An HPA compares the CPU use with the CPU request, and the limit decides how fast a Pod answers.
        - set resources deployment/frontend --requests=cpu=200m --limits=cpu=200m
        - autoscale deployment/frontend --min=1 --max=${maxReplicas} --cpu=${cpuTarget}%
        - set resources deployment/backend --requests=cpu=200m --limits=cpu=200m
        - autoscale deployment/backend --min=1 --max=${maxReplicas} --cpu=${cpuTarget}%
      stops: []
    - at: 5m
      stops:
        - figure: chart
          show: [hpa/backend, requests]
          mark: replicas
          title: The peak
          say: At 12 requests a second, backend has {ready:#ready Pod}.
  traffic:
    - name: users
      to: http://frontend:3000
      at: 1m
      timeout: 2s
      rate:  # Requests per second; the rate changes evenly between these points.
        - {after: 1m, rate: 1}
        - {after: 3m, rate: 12}
        - {after: 4m, rate: 12}
        - {after: 4m30s, rate: 1}
  experiment:
    from: 1m
    measurements:  # The default settings miss a goal. maxReplicas=8 with cpuTarget=50 meets both.
      - title: Failed requests
        failedRequests: users
        atMost: 10
        hint: How many Pods of backend do 12 requests a second need, and does the HPA add them early enough?
      - title: Cost in Pod-minutes
        integral: {get: pods}
        atMost: 33
        hint: A lower target keeps more idle Pods.
    charts:
      - requests: users
        capacity: {label: capacity of backend, each: 4, count: {get: deployment/backend, sum: status.readyReplicas}}
      - title: Ready Pods
        series:
          - {label: "frontend", count: {get: deployment/frontend, sum: status.readyReplicas}}
          - {label: "backend", count: {get: deployment/backend, sum: status.readyReplicas}}
    conclusion: >-
      The HPA of backend needs a maximum that covers the peak, and a target that leaves spare capacity while new Pods
      start. A still lower target costs more Pods.
