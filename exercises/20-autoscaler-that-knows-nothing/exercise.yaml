apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: autoscaler-that-knows-nothing
spec:
  title: The HorizontalPodAutoscaler shows <unknown>
  tags: [HorizontalPodAutoscaler, HPA, requests, CPU, metrics-server]
  question: |
    "We created a HorizontalPodAutoscaler (HPA) for the Deployment api before tomorrow's sale, but TARGETS shows
    `<unknown>/70%`. Metrics are available: `kubectl top pods` works. On a normal day, each Pod uses about 100m of CPU.
    Please make the HPA work, and keep its target and its other settings. Normal load must not exceed 200% utilization."
  cluster:
    nodes: 2
    addons: [metrics-server]
  until: 2m
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: horizontalpodautoscaler/api
        where:
          status.conditions[ScalingActive].status: "True"
      say: The HPA can calculate the CPU utilization of api
    - unchanged:
        get: horizontalpodautoscaler/api
        only: spec
      say: The settings of the HPA are unchanged
    - now:
        get: deployment/api
        where:
          status.availableReplicas: {atLeast: 2}
      say: The Deployment api is available
    - now:
        get: pods
        selector: app=api
        where:
          spec.containers[0].resources.requests.cpu: {not: {atLeast: 50m}}
          metadata.deletionTimestamp: {exists: false}
        count: 0
      say: Normal load is at most 200% utilization
  hints:
    - Look at the conditions in `kubectl describe hpa api`. Which one is False, and why?
    - The target is a percentage, but the metrics report absolute usage. What is it a percentage of?
    - Utilization is a percentage of the containers' CPU requests. What do the Pods of api request?
    - "`kubectl set resources deployment api --requests=cpu=100m`"
  solution:
    - set resources deployment/api --requests=cpu=100m
  because: |
    The HPA calculates utilization as usage divided by the request. Without a CPU request, utilization is undefined. The
    HPA then leaves the number of replicas unchanged and sets its ScalingActive condition to False.
  otherSolutions:
    - say: Only a limit, which becomes the request
      run: kubectl set resources deployment/api --limits=cpu=0.2
    - say: A LimitRange supplies a default request
      run: >-
        echo '{apiVersion: v1, kind: LimitRange, metadata: {name: cpu}, spec: {limits: [{type: Container,
        defaultRequest: {cpu: 150m}}]}}' | kubectl apply -f - && kubectl rollout restart deployment/api
  mistakes:
    - say: A memory request instead of a CPU request
      run: kubectl set resources deployment/api --requests=memory=100Mi
      misses: The HPA can
    - say: A CPU request that is far too small
      run: kubectl set resources deployment/api --requests=cpu=1m
      misses: Normal load is
