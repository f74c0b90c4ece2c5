apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: one-in-five
spec:
  title: A canary deployment for 20 percent of traffic
  tags: [canary, Deployment, Service, labels, selector]
  question: |
    "Before we roll out nginx 1.28 to all users, about one in five requests to the Service recipes should go to that
    version. Create a second Deployment named recipes-canary for it. We want five Pods in total when you are done. At
    least four must be serving at all times, and the Service must not be deleted."
  cluster:
    nodes: 2
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/recipes-canary
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
          spec.template.spec.containers[0].image: {contains: "nginx:1.28"}
          spec.template.spec.containers[0].command: {not: {contains: {matches: '^(sleep|tail)\b'}}}
      say: One Pod of recipes-canary runs nginx 1.28
    - now:
        get: deployment/recipes
        where:
          status.availableReplicas: 4
          status.updatedReplicas: 4
          status.replicas: 4
          spec.template.spec.containers[0].image: nginx:1.27
      say: Four Pods of recipes run the old version
    - now:
        get: service/recipes
        where:
          spec.selector: {partOf: {get: deployment/recipes, field: spec.template.metadata.labels}}
          anyOf:
            - spec.selector: {partOf: {get: deployment/recipes-canary, field: spec.template.metadata.labels}}
      say: The Service sends requests to both
    - now:
        get: endpointslices
        selector: kubernetes.io/service-name=recipes
        where:
          endpoints[5]: {exists: false}
      say: The Service has at most five endpoints
    - always:
        get: deployment/recipes
        where:
          status.availableReplicas: {atLeast: 4}
      say: At least four Pods of recipes stayed available throughout
    - always:
        get: endpointslices
        selector: kubernetes.io/service-name=recipes
        where:
          endpoints[3]: {exists: true}
          ports: {some: {port: 80}}
      say: The Service had at least four endpoints throughout
    - always:
        get: service/recipes
        where:
          metadata.creationTimestamp: {olderThan: 30s}
      say: The Service was never deleted
  hints:
    - A Service has no weights. Each of its Pods gets about the same share of the connections.
    - Which label does the Service select? The canary Pods need that label, plus one that distinguishes them from the
      stable Pods.
    - >-
      Copy the Deployment as recipes-canary, with `track: canary`, one replica and the new image. Then scale recipes to
      four.
  solution:
    - apply -f solution.yaml
    - scale deployment/recipes --replicas=4
  because: |
    Two Deployments behind one Service share its connections in proportion to their ready Pods. That is enough for a
    simple canary, but the split is coarse: one percent would need a hundred Pods. For finer control, use a gateway that
    supports weighted routing.
  otherSolutions:
    - say: recipes is scaled down first
      run:
        - kubectl scale deployment/recipes --replicas=4
        - sed s/1.28/1.28-alpine/ solution.yaml | kubectl apply -f -
    - say: A new label for both, which the Service selects
      run:
        - >-
          kubectl create deployment recipes-canary --image=nginx:1.28 && for each in recipes recipes-canary; do kubectl
          patch deployment $each -p 'spec: {template: {metadata: {labels: {serves: recipes}}}}'; done
        - kubectl set selector service recipes serves=recipes && kubectl scale deployment/recipes --replicas=4
  mistakes:
    - say: A canary that the Service does not select
      run: kubectl create deployment recipes-canary --image=nginx:1.28 && kubectl scale deployment/recipes --replicas=4
      misses: The Service
    - say: Six Pods in total, so the canary gets one request in six
      run: kubectl apply -f solution.yaml
      misses: Four Pods
    - say: Another Pod with the label of the Service
      run:
        - kubectl run extra --image=nginx:1.28 --labels=app=recipes
        - kubectl apply -f solution.yaml && kubectl scale deployment/recipes --replicas=4
      misses: The Service has at most
    - say: The Service selects only the canary for a while
      run:
        - kubectl apply -f solution.yaml && kubectl set selector service recipes track=canary
        - kubectl set selector service recipes app=recipes && kubectl scale deployment/recipes --replicas=4
      misses: The Service had
