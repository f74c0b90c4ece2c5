apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: images-behind-a-password
spec:
  title: Since the registry asks for a password
  question: |
    "Our registry wants a login since Monday: user `team`, password `wombat`, at registry.example.com. The loyalty
    service was moved to another machine today, and that machine cannot get the image. What has to go where?"
  cluster:
    nodes: 1
    registries:
      - private: registry.example.com
        username: team
        password: wombat
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/loyalty
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
      say: The loyalty service is available
    - now:
        get: deployment/loyalty
        where:
          spec.template.spec.containers[0].image: registry.example.com/team/loyalty:5
      say: It still asks for the image of the team
  hints:
    - "`kubectl describe pod` tells what the registry answered."
    - The kubelet fetches the image, so the kubelet needs the password. It takes it from a Secret of a type of its own.
    - "`kubectl create secret docker-registry --help` shows how such a Secret is made."
    - Name the Secret under imagePullSecrets in the template's spec, or in the ServiceAccount `default`, for all new
      Pods of the namespace.
  solution:
    - apply -f solution.yaml
    - 'patch deployment loyalty -p ''{"spec":{"template":{"spec":{"imagePullSecrets":[{"name":"registry"}]}}}}'''
  because: |
    The old machine had the image already and asked nobody. A new one has to fetch it, and shows for each registry only
    the passwords that the Pod brings along.
  otherSolutions:
    - say: The ServiceAccount brings the password
      run: >-
        kubectl apply -f solution.yaml && kubectl patch serviceaccount default -p 'imagePullSecrets: [{name: registry}]'
        && kubectl rollout restart deployment/loyalty
    - say: The registry is named by its URL
      run: >-
        kubectl create secret docker-registry login --docker-server=https://registry.example.com --docker-username=team
        --docker-password=wombat && kubectl patch deployment/loyalty -p 'spec: {template: {spec: {imagePullSecrets:
        [{name: login}]}}}'
  mistakes:
    - say: A Secret that no Pod names
      run: kubectl apply -f solution.yaml
      misses: The loyalty
    - say: A public image
      run: kubectl set image deployment/loyalty loyalty=nginx:1.27
      misses: It still asks
