apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: order-that-is-refused
spec:
  title: A kind without a manual
  question: |
    "Here one orders a database by applying an object. I copied database.yaml from an old wiki page, and it is refused.
    I want PostgreSQL with 20 GiB and two copies. The platform team is on holiday; do not change what is theirs."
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
      say: The Database orders is what was wanted
    - always:
        get: crd/databases.platform.example.com
        where:
          metadata.generation: 1
      say: The platform team's definition is as it was
  hints:
    - "`kubectl apply -f database.yaml` says what it does not like, and `kubectl api-resources` which kinds there are."
    - "A custom kind brings its own manual: `kubectl explain database.spec`."
    - "The fields are `engine: postgresql`, `storageGiB: 20` and `copies: 2`."
  script: >-
    sed 's/postgres/postgresql/; s/size: 20Gi/storageGiB: 20/; s/replicas/copies/' database.yaml | kubectl apply -f -
  because: |
    The schema in a CustomResourceDefinition is both rule and manual. Fields that it does not know are refused, or,
    without strict validation, dropped without a word.
  otherSolutions:
    - say: First the least, then a patch
      run: >-
        echo '{apiVersion: platform.example.com/v1, kind: Database, metadata: {name: orders}, spec: {engine: postgresql,
        storageGiB: 20}}' | kubectl apply -f - && kubectl patch database orders --type=merge -p 'spec: {copies: 2}'
    - say: Applied by the server
      run: >-
        sed 's/postgres/postgresql/; s/size: 20Gi/storageGiB: 20/; s/replicas/copies/' database.yaml | kubectl apply
        --server-side -f -
  mistakes:
    - say: Validation is switched off, and a field is lost
      run: >-
        sed 's/postgres/postgresql/; s/size: 20Gi/storageGiB: 20/' database.yaml | kubectl apply --validate=false -f -
      misses: The Database
    - say: The definition is made to fit
      run: sed s/postgresql/postgres/ start.yaml | kubectl apply -f -
      misses: The platform
