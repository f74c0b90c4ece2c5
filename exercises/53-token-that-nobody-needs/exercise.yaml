apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: token-that-nobody-needs
spec:
  title: A key to the cluster in a web server
  question: |
    "The audit found a token for the Kubernetes API in the containers of our blog. We never put it there, and the blog
    talks to no API. Take it away, please. The inventory does need its own, also in its next Pods."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: pods
        selector: app=blog
        where:
          anyOf:
            - spec.containers: {some: {volumeMounts: {some: {name: {matches: ^kube-api-access-}}}}}
            - spec.initContainers: {some: {volumeMounts: {some: {name: {matches: ^kube-api-access-}}}}}
            - spec.volumes:
                some:
                  name: {not: {matches: ^kube-api-access-}}
                  projected.sources: {some: {serviceAccountToken: {exists: true}}}
        count: 0
      say: No Pod of the blog mounts a token
    - now:
        get: deployment/blog
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
      say: The blog is available
    - command:
        run: >-
          kubectl run try --image=nginx --dry-run=server -o yaml --overrides="$(kubectl get deployment inventory -o
          jsonpath='{.spec.template}')"
        prints: {contains: "serviceAccountToken:"}
      say: The next Pod of the inventory gets one
    - now:
        get: deployment/inventory
        where:
          status.availableReplicas: {atLeast: 1}
      say: The inventory is available
  hints:
    - "`kubectl describe pod` shows a mount that stands in no manifest of yours."
    - >-
      Every Pod gets the token of its ServiceAccount, unless the Pod or the account says no. Both programs use the
      account default.
    - "Set `automountServiceAccountToken: false` in the blog's template."
  solution: "patch deployment/blog -p 'spec: {template: {spec: {automountServiceAccountToken: false}}}'"
  because: |
    The apiserver adds the token's volume when a Pod is created. Who breaks into a container has all rights of that
    account, so a program that needs none should have no token. The Pod's field wins over the account's.
  otherSolutions:
    - say: An account of its own, without a token
      run: >-
        echo '{apiVersion: v1, kind: ServiceAccount, metadata: {name: blog}, automountServiceAccountToken: false}' |
        kubectl apply -f - && kubectl set serviceaccount deployment/blog blog
    - say: No token by default, and the inventory asks for one
      run: >-
        kubectl patch serviceaccount default -p 'automountServiceAccountToken: false' && kubectl rollout restart
        deployment/blog && kubectl patch deployment/inventory -p 'spec: {template: {spec: {automountServiceAccountToken:
        true}}}'
    - say: An emptyDir is mounted at the token's path
      run: >-
        kubectl patch deployment/blog -p 'spec: {template: {spec: {volumes: [{name: none, emptyDir: {}}], containers:
        [{name: web, volumeMounts: [{name: none, mountPath: /var/run/secrets/kubernetes.io/serviceaccount}]}]}}}'
  mistakes:
    - say: The account that both use gives none
      run: >-
        kubectl patch serviceaccount default -p 'automountServiceAccountToken: false' && kubectl rollout restart
        deployment/blog
      misses: The next Pod
    - say: An account of its own, with a token
      run: kubectl create serviceaccount blog && kubectl set serviceaccount deployment/blog blog
      misses: No Pod
    - say: Automounting is disabled on the shared ServiceAccount only while the blog restarts
      run:
        - >-
          kubectl patch serviceaccount default -p 'automountServiceAccountToken: false' && kubectl rollout restart
          deployment/blog
        - >-
          kubectl patch serviceaccount default -p 'automountServiceAccountToken: true'
      misses: No Pod
