apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: context-for-staging
spec:
  title: Add a kubeconfig context for staging
  tags: [kubeconfig, context, kubectl config, Namespace]
  question: |
    "Our new colleague Kim has the file kim.kubeconfig, but its only context points to production. Please add a context
    named staging, with Kim's user, the staging cluster and the namespace shop, and make it the file's current context.
    Kim sometimes needs production, so leave that context unchanged."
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
          clusters[south].cluster.server: https://staging.example.com:6443
      say: The context staging has Kim's user, the staging cluster and the namespace shop
    - file:
        path: kim.kubeconfig
        where:
          current-context: staging
      say: It is the current context
    - file:
        path: kim.kubeconfig
        where:
          contexts[production].context.cluster: north
          contexts[production].context.user: kim
          contexts[production].context.namespace: {oneOf: [default, {exists: false}]}
          users[kim].user.token: example
          clusters[north].cluster.server: https://production.example.com:6443
          clusters[north].cluster.insecure-skip-tls-verify: {not: true}
      say: The context production is unchanged
  hints:
    - Start with `kubectl --kubeconfig kim.kubeconfig config view`. Without that flag, kubectl reads and changes your
      own kubeconfig.
    - A context combines a cluster and a user, both defined in the same file, with a default namespace.
    - Run `kubectl --kubeconfig kim.kubeconfig config set-context staging --cluster=… --user=… --namespace=…`. Then run
      `kubectl --kubeconfig kim.kubeconfig config use-context staging`.
  script: >-
    kubectl config set-context staging --cluster=south --user=kim --namespace=shop --kubeconfig kim.kubeconfig &&
    kubectl config use-context staging --kubeconfig kim.kubeconfig
  because: |
    A kubeconfig lists clusters, users, and the contexts that combine them. Their names are local to the file.
    `kubectl config` does not contact a cluster, so a wrong name only causes an error when you send a request.
  otherSolutions:
    - say: The namespace is set afterwards
      run: >-
        export KUBECONFIG=kim.kubeconfig; kubectl config set-context staging --cluster=south --user=kim && kubectl
        config use-context staging && kubectl config set-context --current --namespace=shop
    - say: The file is edited
      run: |-
        sed -i 's/^current-context.*/current-context: staging/' kim.kubeconfig && echo '  - {name: staging, context: {cluster: south, user: kim, namespace: shop}}' >> kim.kubeconfig
  mistakes:
    - say: The address of the production cluster loses its port
      run: >-
        export KUBECONFIG=kim.kubeconfig; kubectl config set-cluster north --server=https://production.example.com &&
        kubectl config set-context staging --cluster=south --user=kim --namespace=shop && kubectl config use-context
        staging
      misses: The context production
    - say: The context is only renamed
      run: kubectl config rename-context production staging --kubeconfig kim.kubeconfig
      misses: The context staging
    - say: A cluster that is not defined in the file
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
