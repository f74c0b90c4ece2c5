apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: order-that-is-refused
spec:
  title: A custom resource is rejected
  tags: [custom resources, CustomResourceDefinition, CRD, kubectl explain, validation]
  question: |
    "On our platform, you request a database by creating a Database object. I copied database.yaml from an old wiki
    page, but the API server rejects it. I need PostgreSQL with 20 GiB of storage and two copies, under the name orders.
    The platform team is away, so do not change their CustomResourceDefinition (CRD)."
  cluster:
    nodes: 1
  until: 10s
  steps:
    - kubectl: apply -f start.yaml
  gives:
    database.yaml: |
      apiVersion: platform.example.com/v1
      kind: Database
      metadata:
        name: orders
      spec:
        engine: postgres
        size: 20Gi
        replicas: 2
  checkDurability: true
  expect:
    - command:
        run: kubectl get database orders -o json
        where:
          spec.engine: postgresql
          spec.storageGiB: 20
          spec.copies: 2
      say: The Database orders has the requested settings
    - unchanged:
        get: crd/databases.platform.example.com
        throughout: true
      say: The platform team's CRD is unchanged
  hints:
    - "`kubectl apply -f database.yaml` shows the validation errors, and `kubectl api-resources` lists the available
      kinds."
    - "kubectl can show the schema of a custom resource: `kubectl explain database.spec`."
    - "The fields are `engine: postgresql`, `storageGiB: 20` and `copies: 2`."
  script: >-
    sed 's/postgres/postgresql/; s/size: 20Gi/storageGiB: 20/; s/replicas/copies/' database.yaml | kubectl apply -f -
  because: |
    The OpenAPI schema in a CRD is used for both validation and documentation. With strict field validation, which is
    kubectl's default, the API server rejects unknown fields. Otherwise it prunes them: they are dropped before the
    object is stored.
  otherSolutions:
    - say: A minimal object, then a patch
      run: >-
        echo '{apiVersion: platform.example.com/v1, kind: Database, metadata: {name: orders}, spec: {engine: postgresql,
        storageGiB: 20}}' | kubectl apply -f - && kubectl patch database orders --type=merge -p 'spec: {copies: 2}'
    - say: Server-side apply
      run: >-
        sed 's/postgres/postgresql/; s/size: 20Gi/storageGiB: 20/; s/replicas/copies/' database.yaml | kubectl apply
        --server-side -f -
  mistakes:
    - say: Validation is disabled, and a field is pruned
      run: >-
        sed 's/postgres/postgresql/; s/size: 20Gi/storageGiB: 20/' database.yaml | kubectl apply --validate=false -f -
      misses: The Database
    - say: The CRD is changed to match the manifest
      run: sed s/postgresql/postgres/ start.yaml | kubectl apply -f -
      misses: The platform
