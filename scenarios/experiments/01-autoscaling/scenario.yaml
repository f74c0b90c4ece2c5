apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: autoscaling
spec:
  title: Can the autoscaler keep up?
  tags: [HorizontalPodAutoscaler, HPA, averageUtilization, stabilizationWindowSeconds, capacity]
  about: >-
    A HorizontalPodAutoscaler (HPA) runs 2 to 12 Pods, to keep their CPU use at a target. A Pod answers up to 4
    requests a second, is slow to start, and costs money each minute. Two waves of users arrive, the second one suddenly.
    Requests reach the Pods unevenly, so some fail even below the capacity line.
  parameters:
    target:
      title: CPU target
      field: averageUtilization
      unit: "%"
      values: [30, 50, 80]
      default: 80
      kubernetesDefault: 80
    window:
      title: Wait before scaling down
      field: stabilizationWindowSeconds
      unit: s
      values: [0, 180, 300]
      default: 300
      kubernetesDefault: 300
    startup:
      title: Start-up time of a Pod
      field: a property of the application
      values: [5s, 45s]
      default: 45s
      hidden: true  # A faster start is always better, so there is nothing to decide.
  cluster:
    addons: [metrics-server]
    images:
      example.com/web:1: {readyAfter: "${startup}", requestCpu: 50ms, http: [{body: ok}]}
  until: 16m
  steps:
    - {at: 0s, kubectl: apply -f web.yaml, figure: chart, stops: []}
    - at: 2m
      say: The load is 2 requests a second, and is about to rise to 16. A Pod answers up to 4 requests a second.
    - at: 8m
      say: The load is back at 2 requests a second. The second wave is about to raise it to 16 within 10 s.
  traffic:
    - name: users
      from: node-1
      to: web
      at: 1m
      timeout: 2s
      rate:
        - {after: 1m, rate: 2}
        - {after: 3m, rate: 16}
        - {after: 4m20s, rate: 16}
        - {after: 4m40s, rate: 2}
        - {after: 7m, rate: 2}
        - {after: 7m10s, rate: 16}
        - {after: 8m40s, rate: 16}
        - {after: 9m, rate: 2}
  experiment:
    from: 1m
    measurements:
      - title: Failed requests
        failedRequests: users
        atMost: 230
        hint: >-
          The HPA adds Pods only while the CPU use is above the target, and adds more if it is far above. Are the Pods
          late in the first wave, or were they removed before the second?
      - title: Cost in Pod-minutes
        integral: {get: pods}
        atMost: 100
        hint: >-
          The cost is the area in the chart of the Pods. The target sets its height: is the capacity far more than twice
          the requests? The wait sets its width: do the Pods stay for longer than the gap between the waves?
    marks:
      - {label: first wave, at: 2m}
      - {label: first scale-up, first: created pod}
      - {label: first scale-down, first: deleted pod}
      - {label: second wave, at: 8m}
    charts:
      - {requests: users, capacity: {count: {get: pods, ready: true}, each: 4}, max: 48}
      - title: CPU use in %
        max: 100
        series:
          - label: average CPU use
            color: blue
            count: {get: hpa/web, sum: "status.currentMetrics[0].resource.current.averageUtilization"}
          - label: target of the HPA
            color: purple
            line: true
            count: {get: hpa/web, sum: "spec.metrics[0].resource.target.averageUtilization"}
      - title: Pods
        max: 12
        series:
          - {label: ready, count: {get: pods, ready: true}}
          - {label: starting, color: lightGreen, count: {get: pods, ready: false}}
    hint: >-
      Raise the capacity line early in the first wave, and keep it up until the second, but no longer.
    conclusion: >-
      The HPA reacts only after the CPU use has passed the target, and new Pods then have to start. A lower target keeps
      spare capacity for that time, and the wait keeps the Pods for the second wave. You pay for both with idle Pods.
