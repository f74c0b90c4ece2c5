apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: context-for-staging
spec:
  title: A kubeconfig that points at the wrong cluster
  question: |
    "Our new colleague Kim got the file kim.kubeconfig, and its only context leads to production! Add one called
    staging: Kim's user, the staging cluster, the namespace shop. It should be what kubectl uses with that file. Kim
    needs production now and then, so keep that."
  cluster:
    nodes: 1
  until: 10s
  gives:
    kim.kubeconfig: |
      apiVersion: v1
      kind: Config
      current-context: production
      clusters:
        - name: north
          cluster:
            server: https://production.example.com:6443
        - name: south
          cluster:
            server: https://staging.example.com:6443
      users:
        - name: kim
          user: {token: example}
      contexts:
        - name: production
          context:
            cluster: north
            user: kim
  checkDurability: true
  expect:
    - file:
        path: kim.kubeconfig
        where:
          contexts[staging].context.cluster: south
          contexts[staging].context.user: kim
          contexts[staging].context.namespace: shop
          clusters[south].cluster.server: {contains: staging}
      say: The context staging is Kim in shop on the staging cluster
    - file:
        path: kim.kubeconfig
        where:
          current-context: staging
      say: It is the current one
    - file:
        path: kim.kubeconfig
        where:
          contexts[production].context.cluster: north
          contexts[production].context.user: kim
          contexts[production].context.namespace: {oneOf: [default, {exists: false}]}
          users[kim].user.token: example
          clusters[north].cluster.server: {contains: production}
      say: The context production is as it was
  hints:
    - "`kubectl --kubeconfig kim.kubeconfig config view`. Without that flag you would change your own file."
    - "A context is three names: a cluster and a user of the same file, and a namespace."
    - "`config set-context staging --cluster=… --user=… --namespace=…`, then `config use-context`."
  script: >-
    kubectl config set-context staging --cluster=south --user=kim --namespace=shop --kubeconfig kim.kubeconfig &&
    kubectl config use-context staging --kubeconfig kim.kubeconfig
  because: |
    A kubeconfig lists clusters and users, and contexts that pair them. All these names mean something only in that
    file; no cluster is asked, so a wrong name shows only at the first request.
  otherSolutions:
    - say: The namespace is set afterwards
      run: >-
        export KUBECONFIG=kim.kubeconfig; kubectl config set-context staging --cluster=south --user=kim && kubectl
        config use-context staging && kubectl config set-context --current --namespace=shop
    - say: The file is edited
      run: |-
        sed -i 's/^current-context.*/current-context: staging/' kim.kubeconfig && echo '  - {name: staging, context: {cluster: south, user: kim, namespace: shop}}' >> kim.kubeconfig
  mistakes:
    - say: The context is only renamed
      run: kubectl config rename-context production staging --kubeconfig kim.kubeconfig
      misses: The context staging
    - say: A cluster that the file does not have
      run: >-
        export KUBECONFIG=kim.kubeconfig; kubectl config set-context staging --cluster=staging --user=kim
        --namespace=shop && kubectl config use-context staging
      misses: The context staging
    - say: The namespace is set in both contexts
      run: >-
        kubectl config set-context production --namespace=shop --kubeconfig kim.kubeconfig && kubectl config set-context
        staging --cluster=south --user=kim --namespace=shop --kubeconfig kim.kubeconfig && kubectl config use-context
        staging --kubeconfig kim.kubeconfig
      misses: The context production
