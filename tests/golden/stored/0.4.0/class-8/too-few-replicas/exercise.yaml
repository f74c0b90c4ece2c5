# yaml-language-server: $schema=./.exercise.schema.json
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: "too-few-replicas"
spec:
  title: A Deployment has too few replicas
  question: |
    "The web Deployment should have four Pods, but I only see two. Can you help?"
  cluster:
    nodes: 2
  until: 1m  # How old the cluster is when the student gets it.
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true  # The goals must also hold in a copy of the cluster whose Pods are replaced.
  expect:
    - say: Four web Pods are available
      now:
        get: deployment/web
        where: {status.availableReplicas: 4}
    - say: At least two of them were available at all times
      always:
        get: deployment/web
        where: {status.availableReplicas: {atLeast: 2}}
  hints:
    - Which field sets the number of Pods?
    - "`kubectl scale` changes the replica count of a Deployment."
  solution: scale deployment/web --replicas=4
  because: A Deployment keeps spec.replicas Pods running.
  otherSolutions:  # Students find other solutions. The goals must accept these …
    - say: The manifest is changed
      run: "sed 's/replicas: 2/replicas: 4/' start.yaml | kubectl apply -f -"
    - say: One Pod at a time
      run: [kubectl scale deployment/web --replicas=3, kubectl scale deployment/web --replicas=4]
  mistakes:  # … and reject these.
    - say: Two bare Pods without a controller
      run: kubectl run a --image=nginx --labels=app=web && kubectl run b --image=nginx --labels=app=web
      misses: Four web Pods
    - say: The Deployment is deleted and recreated
      run: [kubectl delete deployment web, kubectl create deployment web --image=nginx --replicas=4]
      misses: At least two
