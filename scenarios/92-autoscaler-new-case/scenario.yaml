apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: autoscaler-new-case
spec:
  title: "Predict a new case: how many replicas does the HPA choose?"
  tags: [HorizontalPodAutoscaler, HPA, autoscaling, CPU utilization, formula, maxReplicas]
  about: |
    A HorizontalPodAutoscaler (HPA) multiplies the replicas by the CPU utilization, divides by its target, and rounds
    up. The load rises twice. The second time, the result exceeds maxReplicas, so the utilization stays above the target.
  seed: 1
  cluster:
    nodes: 3
    addons: [metrics-server]
    images:
      example.com/web:1: {requestCpu: 50ms, http: [{body: ok}]}
  until: 7m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: hpa.steady
          after: 45s
          figure: chart
          show: [hpa/web]
          mark: metric
          title: A web server with an HPA
          say: >-
            An HPA scales a web server between 3 and 6 replicas, with a target CPU utilization of {target_value}. Its
            {replicas:#Pod} are below that target.
          note: Utilization is the CPU usage as a percentage of the CPU request, averaged over the Pods.
        - after: 20s
          mark: needed
          title: The formula
          say: "The HPA computes: **desired replicas = current replicas × utilization ÷ target**, rounded up."
          note: With a target of {target_value}, it changes nothing while the utilization is between 45% and 55%.
          ask:
            question: >-
              The load rises, and the {replicas:#Pod} reach about 70%. The target is 50%. How many replicas does the HPA
              choose?
            accept: [5, five]
            answer: >-
              It chooses five replicas. At about 70%, the formula gives about 3 × 70 ÷ 50 = 4.2, which is rounded up.
        - see: hpa.scale
          after: 10s
          mark: replicas
          title: Rounding up
          say: >-
            The HPA measures {usage}, and computes {current_replicas} × {usage} ÷ {target_value} = {exact}. It rounds
            that up, and scales to {replicas:#replica}.
        - after: 2m
          mark: metric
          title: Below the target
          say: Now {ready:#Pod} share the load. Because the HPA rounded up, the utilization is below the target.
          ask:
            question: >-
              The load rises again, so that {replicas:#Pod} would reach about 75%. The formula is: desired replicas =
              current replicas × utilization ÷ target, rounded up. How many replicas does this HPA choose?
            accept: [6, six]
            answer: >-
              It chooses six replicas. The formula gives about 5 × 75 ÷ 50 = 7.5, but this HPA's maximum is 6.
        - see: hpa.max-replicas
          where: {usage: 60%}  # The utilization has settled, so the sentence and the chart have the same value.
          after: 10s
          mark: limit
          title: The maximum
          say: >-
            The HPA has scaled to {current_replicas:#replica}, and now computes
            {current_replicas} × {usage} ÷ {target_value} = {exact},
            rounded up to {recommended}. But **maxReplicas** allows only {replicas}, so the utilization stays above the
            target.
          note: The HPA reports this in the condition ScalingLimited. A condition is an entry in an object's status.
  traffic:
    - name: users
      from: node-1
      to: web
      at: 20s
      rate:
        - {after: 100s, rate: 4.2}
        - {after: 101s, rate: 7.8}
        - {after: 280s, rate: 7.8}
        - {after: 281s, rate: 13.4}
  expect:
    - always:
        get: deployment/web
        where: {spec.replicas: 5}
      from: 3m
      by: 5m
      say: after the first rise, the formula gives five replicas
    - stays:
        get: deployment/web
        where: {spec.replicas: 6}
      from: 5m
      by: 6m
      say: after the second rise, maxReplicas limits the replicas to six
