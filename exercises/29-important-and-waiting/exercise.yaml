apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: important-and-waiting
spec:
  title: A critical Pod is Pending on a full node
  tags: [PriorityClass, preemption, priority, Pending, scheduler]
  question: |
    "The Pod of fire-alarm is Pending, because the statistics Pods fill the whole node. The statistics can wait, but the
    alarm cannot. The cluster should make room for it automatically, now and in the future, without us deleting Pods by
    hand. Do not scale statistics down, and do not change any container's resources, image or command."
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
      say: The fire alarm is available, with its original CPU request
    - command:
        run: >-
          for alarm in $(kubectl get pods -l app=fire-alarm
          -o jsonpath='{.items[?(@.spec.preemptionPolicy!="Never")].spec.priority}'); do
          for other in $(kubectl get pods -l app=statistics -o jsonpath='{.items[*].spec.priority}'); do
          [ $alarm -gt $other ] && exit 0; done; done; exit 1
      say: The scheduler treats the alarm as more important than the statistics
    - always:
        get: deployment/statistics
        where:
          spec.replicas: 3
      say: The Deployment statistics was never scaled down
    - unchanged:
        get: deployments
        only:
          - spec.template.spec.containers[0].image
          - spec.template.spec.containers[0].command
          - spec.template.spec.containers[0].args
          - spec.template.spec.containers[0].resources
      say: The resources, images and commands are unchanged
  hints:
    - Every Pod has a priority, which is 0 by default. Look at `kubectl get priorityclasses`.
    - If a Pod fits on no node, the scheduler can remove Pods with a lower priority to make room. This is called
      preemption.
    - A PriorityClass for safety-critical workloads already exists. The alarm's Pod only has to reference it.
    - "Add `priorityClassName: safety` to the Pod template's spec in the Deployment fire-alarm."
  solution:
    - 'patch deployment fire-alarm -p ''{"spec":{"template":{"spec":{"priorityClassName":"safety"}}}}'''
  because: |
    The scheduler handles Pods with a higher priority first. If such a Pod fits nowhere, the scheduler finds a node
    where removing lower-priority Pods would make room, and preempts them. Their ReplicaSet creates replacements, which
    stay Pending until there is capacity.
  otherSolutions:
    - say: A custom PriorityClass
      run: >-
        kubectl create priorityclass urgent --value=10 && kubectl patch deployment/fire-alarm -p 'spec: {template:
        {spec: {priorityClassName: urgent}}}'
    - say: A negative priority for the statistics
      run: >-
        kubectl create priorityclass idle --value=-10 && kubectl patch deployment statistics -p 'spec: {strategy: {type:
        Recreate, rollingUpdate: null}, template: {spec: {priorityClassName: idle}}}'
  mistakes:
    - say: The statistics are scaled down
      run: kubectl scale deployment/statistics --replicas=1
      misses: The Deployment statistics
    - say: The alarm's CPU request is lowered
      run: kubectl set resources deployment/fire-alarm --requests=cpu=100m
      misses: The fire alarm
    - say: A default PriorityClass, which future Pods of both Deployments get
      run: >-
        kubectl patch priorityclass safety -p 'globalDefault: true' && kubectl rollout restart deployment/fire-alarm
      misses: The scheduler treats
