apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: kind-that-nobody-knows
spec:
  title: No matches for kind "Backup"
  tags: [CustomResourceDefinition, CRD, custom resources, OpenAPI schema, operator]
  question: |
    "We are writing a backup tool, and nightly.yaml is an example of what its users will apply. The API server does not
    serve that kind yet. Please add the kind to the API and apply the file. Backups must be namespaced, and a `keep`
    value that is not a number must be rejected."
  cluster:
    nodes: 1
  until: 10s
  gives:
    nightly.yaml: |
      apiVersion: tools.example.com/v1
      kind: Backup
      metadata:
        name: nightly
      spec:
        claim: photos
        keep: 7
  checkDurability: true
  expect:
    - command:
        run: kubectl get backup.tools.example.com nightly -o json
        where:
          metadata.namespace: default
          spec.claim: photos
          spec.keep: 7
      say: The Backup nightly is stored in default, with all its fields
    - command:
        run: |
          for keep in many '"7"' true '[7]'; do
            echo "{apiVersion: tools.example.com/v1, kind: Backup, metadata: {name: try}, spec: {claim: photos,
              keep: $keep}}" | kubectl create --dry-run=server -f - && exit 0
          done
          exit 1
        succeeds: false
        prints: {contains: "spec.keep: Invalid value"}
      say: A Backup with keep set to anything but a number is rejected as invalid
    - command:
        run: >-
          echo '{"apiVersion": "tools.example.com/v1", "kind": "Backup", "metadata": {"name": "try"}, "spec": {"claim":
          "videos", "keep": 3}}' | kubectl create --dry-run=server -f -
      say: A Backup with other valid values is accepted
  hints:
    - You add a kind by creating a CustomResourceDefinition (CRD). See `kubectl explain customresourcedefinition.spec`.
    - A CRD's name is PLURAL.GROUP. It needs a group, names, a scope, and one version with served, storage and a schema.
    - The openAPIV3Schema is an object with the property spec. That is an object with the properties claim (string) and
      keep (integer).
  files:
    backups.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata:
        name: backups.tools.example.com
      spec:
        group: tools.example.com
        scope: Namespaced
        names: {kind: Backup, plural: backups}
        versions:
          - name: v1
            served: true
            storage: true
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  spec:
                    type: object
                    properties:
                      claim: {type: string}
                      keep: {type: integer}
  script:
    - kubectl apply -f backups.yaml && kubectl wait --for=condition=Established crd/backups.tools.example.com
    - kubectl apply -f nightly.yaml
  because: |
    A CRD adds a resource to the API, with validation, RBAC and watches. The API server only stores the objects. To take
    backups, you also need a controller: a control loop that watches the objects and reconciles the actual state with
    their desired state. A CRD with such a controller is called an operator.
  otherSolutions:
    - say: The type number, with a minimum
      run:
        - "sed 's/type: integer/type: number, minimum: 1/' solution.yaml | kubectl apply -f -"
        - kubectl create -f nightly.yaml
    - say: A different plural name
      run:
        - sed s/backups/backupplans/ solution.yaml | kubectl apply -f -
        - kubectl apply -f nightly.yaml
  mistakes:
    - say: A schema that also accepts a string of digits
      run:
        - >-
          sed 's/type: integer/x-kubernetes-int-or-string: true, pattern: "^[0-9]+$"/' solution.yaml |
          kubectl apply -f -
        - kubectl apply -f nightly.yaml
      misses: A Backup with keep
    - say: A cluster-scoped resource
      run:
        - sed s/Namespaced/Cluster/ solution.yaml | kubectl apply -f -
        - kubectl apply -f nightly.yaml
      misses: The Backup
    - say: A schema that accepts any value
      run:
        - "sed 's/type: integer/x-kubernetes-preserve-unknown-fields: true/' solution.yaml | kubectl apply -f -"
        - kubectl apply -f nightly.yaml
      misses: A Backup with keep
