apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: from-blue-to-green
spec:
  title: A blue-green deployment
  tags: [blue-green, Service, selector, Deployment, EndpointSlice]
  question: |
    "The new version of the timetable is prepared as the Deployment green. Switch the Service timetable over to two Pods
    of green. The Service must keep responding on port 80 throughout, and must never serve both versions at once. Keep
    blue running, in case we need to roll back. Do not delete the Service: clients use its IP address."
  cluster:
    nodes: 2
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: endpointslices
        selector: kubernetes.io/service-name=timetable
        where:
          endpoints[1].conditions.ready: true
          endpoints: {every: {targetRef.name: {matches: ^green-}}}
      say: The Service's endpoints are two Pods of green
    - always:
        get: endpointslices
        selector: kubernetes.io/service-name=timetable
        where:
          endpoints: {some: {conditions.ready: true}}
          ports: {some: {port: 80}}
      say: It always had a ready endpoint, on the port that nginx listens on
    - never:
        get: endpointslices
        selector: kubernetes.io/service-name=timetable
        where:
          endpoints: {some: {targetRef.name: {matches: ^green-}}, not: {every: {targetRef.name: {matches: ^green-}}}}
      say: It never selected both versions at once
    - now:
        get: deployment/blue
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
          spec.template.spec.containers[0].image: nginx:1.27
      say: blue still runs the old version
    - request: {from: node-1, to: "timetable:80"}
      say: The Service responds on port 80
    - now:
        get: deployment/green
        where:
          spec.template.spec.containers[0].image: nginx:1.28
      say: green runs the new version
    - always:
        get: service/timetable
        where:
          metadata.creationTimestamp: {olderThan: 30s}
      say: The Service was never deleted
  hints:
    - Before you switch, run `kubectl get deployments`. Is green ready for traffic?
    - Scale green up, and wait until its Pods are ready. They receive no traffic yet.
    - Then change `colour` in the Service's selector, in a single update.
  solution:
    - scale deployment/green --replicas=2
    - rollout status deployment/green
    - "patch service timetable -p 'spec: {selector: {colour: green}}'"
  because: |
    One update to the selector switches all new connections to green, and switching back is just as fast. The cost is
    running twice as many Pods for a while. Kubernetes does not check that the new selector matches any ready Pods, so
    check that before you switch.
  otherSolutions:
    - say: A selector with only the colour label
      run: >-
        kubectl scale deployment/green --replicas=2 && kubectl rollout status deployment/green && kubectl set selector
        service timetable colour=green
    - say: green is tested through a separate Service first
      run:
        - kubectl scale deployment/green --replicas=3 && kubectl expose deployment green --port=80
        - kubectl set selector service timetable app=timetable,colour=green
    - say: A new label on green, which the Service then selects
      run:
        - >-
          kubectl patch deployment green -p 'spec: {replicas: 2, template: {metadata: {labels: {live: "yes"}}}}'
        - kubectl set selector service timetable live=yes
  mistakes:
    - say: The selector is switched before green is ready
      run: [kubectl set selector service timetable colour=green, kubectl scale deployment/green --replicas=2]
      misses: It always had
    - say: The Service selects both versions for a while
      run: kubectl scale deployment/green --replicas=2 && kubectl set selector service timetable app=timetable
      misses: It never
    - say: The Service is deleted and created again for green
      run:
        - kubectl scale deployment/green --replicas=2
        - kubectl delete service timetable && kubectl expose deployment green --name=timetable --port=80
      misses: The Service was
    - say: The selector is switched, with a targetPort that nothing listens on
      run:
        - kubectl scale deployment/green --replicas=2
        - >-
          kubectl patch service timetable --type=merge -p 'spec: {selector: {colour: green}, ports: [{port: 80,
          targetPort: 8080}]}'
      misses: It always had
    - say: The Service moves to another port
      run:
        - kubectl scale deployment/green --replicas=2
        - >-
          kubectl patch service timetable --type=merge -p 'spec: {selector: {colour: green}, ports: [{port: 8080,
          targetPort: 80}]}'
      misses: The Service responds
