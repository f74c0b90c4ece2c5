apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: autoscaler-load-wave
spec:
  title: "HorizontalPodAutoscaler: fast scale-up, slow scale-down"
  tags: [HorizontalPodAutoscaler, HPA, autoscaling, external metrics, stabilization window, CPU utilization]
  about: |
    Workers process a queue, and a HorizontalPodAutoscaler (HPA) targets 30 waiting messages per worker. The queue grows
    to 300 messages and shrinks again three minutes later. The HPA scales up quickly, but scales down only after a
    stabilization window of five minutes. A second HPA scales a web server by its CPU utilization, and its new Pods
    are ready only a minute after the load has risen.
  seed: 1
  parameters:
    dropAt: {title: When the load drops, default: 5m, min: 2m, max: 8m}
    window: {title: The stabilization window for scaling down, default: 5m, min: 0s, max: 8m}
  cluster:
    nodes: 3
    addons: [custom-metrics, metrics-server]
    images:
      example.com/web:1: {readyAfter: 45s, requestCpu: 50ms, http: [{body: ok}]}
    extraConfig: {controller-manager.horizontal-pod-autoscaler-downscale-stabilization: "${window}"}
  until: 18m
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
            A Deployment runs {replicas:#Pod}, the workers, which process a queue of 60 messages. Such a measurement of
            the load is called a **metric**.
          note: This one is an external metric, because it comes from the queue and not from the Pods.
        - after: 35s
          mark: metric
          title: The autoscaler
          say: >-
            To scale automatically, you create a **HorizontalPodAutoscaler** (HPA). Every 15 seconds it compares the
            messages per worker with its **target** of {target_value}.
          note: You choose the target, and a minimum and a maximum for the replicas.
          ask:
            question: The queue grows to 300 messages. How many workers does the HPA need to meet its target?
            accept: [10, ten, 10 Pods, 10 replicas]
            answer: Ten, because 300 messages divided by 30 per worker is 10.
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
            question: The queue has been short for a minute. Why has the HPA not scaled down?
            choices:
              - text: The HPA waits, in case the load returns
                right: true
                say: It scales down only after the load has been low for five minutes.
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
          note: You pay for these Pods while they are idle. The field `stabilizationWindowSeconds` sets the duration.
        - see: hpa.scale hpa
          after: 30s
          mark: replicas
          title: Scaling down
          say: >-
            The window has passed, and the HPA scales to {replicas} in one step. It scales up within seconds, and down
            only after minutes.
    - at: 14m
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          after: 55s
          show: [hpa/web, requests]
          mark: deployment/web
          title: Scaling by CPU
          say: >-
            A second HPA scales a web server by the most common metric, CPU usage. Each of its {replicas:#Pod} has a
            **CPU request** of 200m, and uses 100m.
          note: 200m is 0.2 CPUs. The CPU request is the amount that the scheduler reserves for the Pod.
        - after: 10s
          mark: metric
          title: Target utilization
          say: >-
            **Utilization** is the usage as a percentage of the CPU request: 100m of 200m is 50%. That is also this
            HPA's target.
          note: The field `averageUtilization` sets the target, for the average of all Pods.
          ask:
            question: The load doubles, and a Pod needs 45 s to start. When is the first new Pod ready?
            choices:
              - text: At once
                say: The HPA cannot predict the load, and a new Pod has to start first.
              - text: After exactly 45 s
                say: The HPA must first measure the higher load. Only then does a Pod start.
              - text: After about a minute
                right: true
                say: The delay of the metric and the start-up time add up.
        - after: 18s
          mark: requests
          title: The metric is delayed
          say: >-
            The users now send twice as many requests, but the HPA still has the old measurement. CPU usage is
            collected only every 15 seconds, as an average over that time.
          note: The addon metrics-server collects it. On minikube, the interval is 60 seconds, so an HPA reacts later.
        - see: hpa.scale hpa
          where: {replicas: 4}
          after: 10s
          mark: replicas
          title: The Pods are starting
          say: >-
            The HPA has measured the higher load, and scaled to {replicas:#replica}. But only {ready} are ready, so they
            still answer all requests.
          note: The Service sends a new Pod no requests during its **start-up time**, which is 45 s here.
        - see: deployment.complete
          after: 40s
          mark: metric
          title: Spare capacity
          say: >-
            Now {ready} Pods share the load, and the utilization is back at the target. Until then, the first two
            needed the **spare capacity** that a target of 50% leaves.
          note: A higher target needs fewer Pods, but they can be overloaded before new ones are ready.
  traffic:
    - name: users
      from: node-1
      to: web
      at: 15m
      rate:
        - {after: 1m, rate: 3.6}
        - {after: 1m1s, rate: 7.2}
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
    - always:
        get: deployment/web
        where: {status.readyReplicas: 2}
      from: 15m
      by: 16m55s
      say: after the load doubles, no new web Pod is ready for almost a minute
    - stays:
        get: deployment/web
        where: {status.readyReplicas: 4}
      from: 16m55s
      by: 17m50s
      say: then four web Pods share the load
