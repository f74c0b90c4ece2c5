apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: autoscaler-that-knows-nothing
spec:
  title: The autoscaler shows <unknown>
  question: |
    "We made an autoscaler for the API for the big sale tomorrow, and under TARGETS it says `<unknown>/70%`. `kubectl
    top pods` works, so there are numbers. One Pod of it has about 100m of CPU to do on a normal day. Keep the
    HorizontalPodAutoscaler's target and its maximum."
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
      say: The autoscaler works out how busy the API is
    - now:
        get: horizontalpodautoscaler/api
        where:
          spec.metrics[0].resource.target.averageUtilization: 70
          spec.maxReplicas: {atLeast: 8}
          spec.scaleTargetRef.name: api
      say: It still aims at 70 percent, with up to eight Pods
    - now:
        get: deployment/api
        where:
          status.availableReplicas: {atLeast: 2}
      say: The API is available
    - now:
        get: pods
        selector: app=api
        where:
          spec.containers[0].resources.requests.cpu: {not: {atLeast: 50m}}
          metadata.deletionTimestamp: {exists: false}
        count: 0
      say: A normal day does not look like a rush to it
  hints:
    - "`kubectl describe hpa api` has conditions. Which one is False, and why?"
    - 70 percent of what? Usage alone is a number, and a percentage needs a whole.
    - The whole is what the containers request. What does the API request?
    - "`kubectl set resources deployment api --requests=cpu=100m`"
  solution:
    - set resources deployment/api --requests=cpu=100m
  because: |
    Utilization is usage divided by the request. Without a request there is nothing to divide by, so the autoscaler
    leaves the Deployment as it is, and says so in its condition ScalingActive.
  otherSolutions:
    - say: Only a limit, which becomes the request
      run: kubectl set resources deployment/api --limits=cpu=0.2
    - say: A LimitRange fills in the request
      run: >-
        echo '{apiVersion: v1, kind: LimitRange, metadata: {name: cpu}, spec: {limits: [{type: Container,
        defaultRequest: {cpu: 150m}}]}}' | kubectl apply -f - && kubectl rollout restart deployment/api
  mistakes:
    - say: A request of memory
      run: kubectl set resources deployment/api --requests=memory=100Mi
      misses: The autoscaler
    - say: A request of next to nothing
      run: kubectl set resources deployment/api --requests=cpu=1m
      misses: A normal day
