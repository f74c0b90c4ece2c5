apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: from-blue-to-green
spec:
  title: All at once, and with a way back
  question: |
    "The new timetable is prepared as the Deployment green. Switch the Service timetable over to two Pods of it.
    Travellers must never get old and new mixed, nor no answer. Keep blue running, in case we have to go back. Do not
    delete the Service: clients have its IP address."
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
          ports: {some: {port: 80}}
      say: It had a ready Pod at every moment, at the port on which nginx listens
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
    - request: {from: node-1, to: "timetable:80"}
      say: The Service answers at port 80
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
    - say: A new label on green, which the Service then selects
      run:
        - >-
          kubectl patch deployment green -p 'spec: {replicas: 2, template: {metadata: {labels: {live: "yes"}}}}'
        - kubectl set selector service timetable live=yes
  mistakes:
    - say: Switched before green is ready
      run: [kubectl set selector service timetable colour=green, kubectl scale deployment/green --replicas=2]
      misses: It had a ready
    - say: Both for a while
      run: kubectl scale deployment/green --replicas=2 && kubectl set selector service timetable app=timetable
      misses: It never
    - say: The Service is deleted and created again for green
      run:
        - kubectl scale deployment/green --replicas=2
        - kubectl delete service timetable && kubectl expose deployment green --name=timetable --port=80
      misses: The Service was
    - say: The selector is switched, with a targetPort at which nothing listens
      run:
        - kubectl scale deployment/green --replicas=2
        - >-
          kubectl patch service timetable --type=merge -p 'spec: {selector: {colour: green}, ports: [{port: 80,
          targetPort: 8080}]}'
      misses: It had
    - say: The Service moves to another port
      run:
        - kubectl scale deployment/green --replicas=2
        - >-
          kubectl patch service timetable --type=merge -p 'spec: {selector: {colour: green}, ports: [{port: 8080,
          targetPort: 80}]}'
      misses: The Service answers
