apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: from-blue-to-green
spec:
  title: All at once, and with a way back
  question: |
    "The new timetable is prepared as the Deployment green. Switch the Service timetable over to two Pods of it.
    Travellers must never get old and new mixed, nor no answer. Keep blue running, in case we have to go back."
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
      say: The Service leads to two Pods of green
    - always:
        get: endpointslices
        selector: kubernetes.io/service-name=timetable
        where:
          endpoints: {some: {conditions.ready: true}}
      say: It had a ready Pod at every moment
    - never:
        get: endpointslices
        selector: kubernetes.io/service-name=timetable
        where:
          endpoints: {some: {targetRef.name: {matches: ^green-}}, not: {every: {targetRef.name: {matches: ^green-}}}}
      say: It never led to both colours
    - now:
        get: deployment/blue
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
          spec.template.spec.containers[0].image: nginx:1.27
      say: blue still runs the old version
  hints:
    - "Look before you switch: `kubectl get deployments`. How prepared is green?"
    - Scale it up, and wait until its Pods are ready. They get no requests yet.
    - Then change `colour` in the Service's selector, in one step.
  solution:
    - scale deployment/green --replicas=2
    - rollout status deployment/green
    - "patch service timetable -p 'spec: {selector: {colour: green}}'"
  because: |
    The selector is one field, so all new connections turn at once, and turn back as quickly. The price is twice the
    Pods for a while. Nothing checks that the other side is ready: that is your part.
  otherSolutions:
    - say: The colour alone selects
      run: >-
        kubectl scale deployment/green --replicas=2 && kubectl rollout status deployment/green && kubectl set selector
        service timetable colour=green
    - say: green is tried through a Service of its own first
      run:
        - kubectl scale deployment/green --replicas=3 && kubectl expose deployment green --port=80
        - kubectl set selector service timetable app=timetable,colour=green
  mistakes:
    - say: Switched before green is ready
      run: [kubectl set selector service timetable colour=green, kubectl scale deployment/green --replicas=2]
      misses: It had a ready
    - say: Both for a while
      run: kubectl scale deployment/green --replicas=2 && kubectl set selector service timetable app=timetable
      misses: It never
