apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: important-and-waiting
spec:
  title: The alarm waits behind the statistics
  question: |
    "The fire alarm is Pending, since the statistics fill the whole machine! They can wait, the alarm cannot. Nobody
    should have to delete Pods by hand for that, tonight or next time: the cluster should know what is more important.
    Do not scale the statistics down, and do not lower the alarm's CPU request."
  cluster:
    nodes:
      - {name: node-1, cpu: 2}
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
    - at: 20s
      kubectl: apply -f alarm.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/fire-alarm
        where:
          status.availableReplicas: 1
          spec.template.spec.containers[0].resources.requests.cpu: "1"
      say: The fire alarm is available, with the CPU that it needs
    - command:
        run: >-
          for alarm in $(kubectl get pods -l app=fire-alarm
          -o jsonpath='{.items[?(@.spec.preemptionPolicy!="Never")].spec.priority}'); do
          for other in $(kubectl get pods -l app=statistics -o jsonpath='{.items[*].spec.priority}'); do
          [ $alarm -gt $other ] && exit 0; done; done; exit 1
      say: The cluster knows that the alarm is more important than the statistics
    - always:
        get: deployment/statistics
        where:
          spec.replicas: 3
      say: Nobody has scaled the statistics down
  hints:
    - Pods have a priority, and it is 0 unless somebody says otherwise. `kubectl get priorityclasses`
    - A Pod that finds no room may push out others of a lower priority. That is called preemption.
    - There is a class for what people's safety depends on. The alarm only has to name it.
    - "Add `priorityClassName: safety` to the template's spec in the Deployment fire-alarm."
  solution:
    - 'patch deployment fire-alarm -p ''{"spec":{"template":{"spec":{"priorityClassName":"safety"}}}}'''
  because: |
    The scheduler serves Pods of higher priority first. If no node has room, it looks for one on which the end of less
    important Pods would make room, ends these, and their controller makes new ones, which now are the ones that wait.
  otherSolutions:
    - say: A class of its own
      run: >-
        kubectl create priorityclass urgent --value=10 && kubectl patch deployment/fire-alarm -p 'spec: {template:
        {spec: {priorityClassName: urgent}}}'
    - say: The statistics become less important than everything else
      run: >-
        kubectl create priorityclass idle --value=-10 && kubectl patch deployment statistics -p 'spec: {strategy: {type:
        Recreate, rollingUpdate: null}, template: {spec: {priorityClassName: idle}}}'
  mistakes:
    - say: The statistics are scaled down
      run: kubectl scale deployment/statistics --replicas=1
      misses: Nobody has
    - say: The alarm asks for less than it needs
      run: kubectl set resources deployment/fire-alarm --requests=cpu=100m
      misses: The fire alarm
    - say: A default PriorityClass, which the next Pods of both get
      run: >-
        kubectl patch priorityclass safety -p 'globalDefault: true' && kubectl rollout restart deployment/fire-alarm
      misses: The cluster knows
