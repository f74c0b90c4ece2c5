apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: kind-that-nobody-knows
spec:
  title: No matches for kind "Backup"
  question: |
    "We are writing a backup tool, and nightly.yaml shows what its users will apply. The cluster does not know that kind
    yet. Teach it, and apply the file. Each namespace has backups of its own, and a `keep` that is no number must be
    refused."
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
        run: >-
          echo '{"apiVersion": "tools.example.com/v1", "kind": "Backup", "metadata": {"name": "try"}, "spec": {"claim":
          "photos", "keep": "many"}}' | kubectl create --dry-run=server -f -
        succeeds: false
        prints: {contains: "spec.keep: Invalid value"}
      say: A Backup that wants to keep "many" is refused for that
    - command:
        run: >-
          echo '{"apiVersion": "tools.example.com/v1", "kind": "Backup", "metadata": {"name": "try"}, "spec": {"claim":
          "videos", "keep": 3}}' | kubectl create --dry-run=server -f -
      say: A Backup with other valid values is accepted
  hints:
    - "New kinds are objects themselves: `kubectl explain customresourcedefinition.spec`."
    - Its name is PLURAL.GROUP. It needs group, names, scope, and one version that is served and stored, with a schema.
    - >-
      The openAPIV3Schema is an object with the property spec, which is an object with claim (string) and keep
      (integer).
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
    A CustomResourceDefinition gives a kind a place in the API, with validation, rights and watches. No backup is made
    by that: it takes a controller that watches these objects, and both together are called an operator.
  otherSolutions:
    - say: Any number, within bounds
      run:
        - "sed 's/type: integer/type: number, minimum: 1/' solution.yaml | kubectl apply -f -"
        - kubectl create -f nightly.yaml
    - say: Another plural
      run:
        - sed s/backups/backupplans/ solution.yaml | kubectl apply -f -
        - kubectl apply -f nightly.yaml
  mistakes:
    - say: One list for the whole cluster
      run:
        - sed s/Namespaced/Cluster/ solution.yaml | kubectl apply -f -
        - kubectl apply -f nightly.yaml
      misses: The Backup
    - say: A schema that takes anything
      run:
        - "sed 's/type: integer/x-kubernetes-preserve-unknown-fields: true/' solution.yaml | kubectl apply -f -"
        - kubectl apply -f nightly.yaml
      misses: A Backup that
