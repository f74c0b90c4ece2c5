apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: autoscaler-load-wave
spec:
  title: "HorizontalPodAutoscaler: fast scale-up, slow scale-down"
  tags: [HorizontalPodAutoscaler, HPA, autoscaling, external metrics, stabilization window]
  about: |
    Workers process a queue, and a HorizontalPodAutoscaler (HPA) targets 30 waiting messages per worker. The queue grows
    to 300 messages and shrinks again three minutes later. The HPA scales up quickly, but scales down only after a
    stabilization window of five minutes.
  seed: 1
  parameters:
    dropAt: {title: When the load drops, default: 5m, min: 2m, max: 8m}
    window: {title: The stabilization window for scaling down, default: 5m, min: 0s, max: 8m}
  cluster:
    nodes: 3
    addons: [custom-metrics]
    extraConfig: {controller-manager.horizontal-pod-autoscaler-downscale-stabilization: "${window}"}
  until: 14m
  steps:
    - at: 0s
      open: controller-manager
      kubectl:
        - apply -f manifests/queue-60.yaml
        - apply -f manifests/worker.yaml
      stops:
        - see: hpa.tolerance hpa
          after: 25s
          figure: chart
          show: [hpa/worker]
          mark: load
          title: Workers and a queue
          say: >-
            {replicas:#worker} process a queue of 60 messages. That number is an **external metric**, because it does
            not come from the Pods.
          note: Here it is read from a ConfigMap. A real cluster would query Prometheus or a cloud provider.
        - after: 35s
          mark: metric
          title: The autoscaler
          say: >-
            A **HorizontalPodAutoscaler** (HPA) sets the number of replicas. Every 15 seconds it compares the messages
            per worker with its target of {target_value}.
          ask:
            question: The queue grows to 300 messages. The target is 30 per worker. How many workers will there be?
            accept: [10, ten]
            answer: Ten. The HPA scales up in steps, one every 15 s.
    - at: 2m
      kubectl: apply -f manifests/queue-300.yaml
      stops:
        - see: hpa.scale-limited hpa
          after: 12s
          mark: needed
          title: The load rises
          say: >-
            The HPA measured {usage} messages for each worker, so {recommended} workers are needed. It scales only to
            {replicas} at first.
          note: By default, one step can at most double the replicas, or raise them to four.
        - see: hpa.tolerance hpa
          after: 10s
          mark: replicas
          title: Scaling up in steps
          say: >-
            Within half a minute, the replicas have caught up with the load. {replicas} workers have {usage}
            messages each.
    - at: ${dropAt}
      kubectl: apply -f manifests/queue-60.yaml
      stops:
        - see: hpa.stabilized deployment
          after: 1m
          mark: replicas
          title: The load drops
          say: >-
            The queue is short again, and {recommended} workers would be enough. But {replicas} keep running.
          ask:
            question: The queue is short again, but ten workers are still running. Why?
            choices:
              - text: Scale-down has a stabilization window
                right: true
                say: The HPA uses its highest recommendation of the last five minutes, in case the load returns.
              - text: An HPA can only scale up
                say: It also scales down, but later.
              - text: The metric is five minutes old
                say: The HPA reads the metric every 15 s.
        - after: 2m
          mark: period
          title: The stabilization window
          say: >-
            The HPA uses the highest number that was needed in the last {window_seconds:duration}. This **stabilization
            window** keeps Pods for a load that returns soon.
        - see: hpa.scale hpa
          after: 30s
          mark: replicas
          title: Scaling down
          say: >-
            The window has passed, and the HPA scales to {replicas} in one step. It scales up within seconds, and down
            only after minutes.
  expect:
    - always:
        get: deployment/worker
        where: {spec.replicas: 2}
      from: 5s
      by: 2m
      say: two workers meet the target for 60 messages
    - eventually:
        get: deployment/worker
        where: {spec.replicas: 4}
      from: 2m
      by: 2m16s
      say: at the next sync, within 15 s, the replicas double, which is the limit for one step
    - eventually:
        get: deployment/worker
        where: {spec.replicas: 10}
      from: 2m
      by: 2m46s
      say: two syncs later, there are ten replicas
    - always:
        get: deployment/worker
        where: {spec.replicas: 10}
      from: 3m
      by: 9m30s
      say: after the load drops, the highest recommendation applies for five minutes
    - stays:
        get: deployment/worker
        where: {spec.replicas: 2}
      from: 10m
      by: 10m30s
      say: then the HPA scales down to two replicas in one step
