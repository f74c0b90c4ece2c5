apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: secret-next-door
spec:
  title: A Pod cannot find a Secret that exists
  tags: [Secret, Namespace, CreateContainerConfigError]
  question: |
    "The database in the namespace orders does not start. The error is `secret "postgres" not found`, but
    `kubectl get secrets` lists that Secret. The password must remain `correct-horse`, because the existing data was
    initialized with it. Keep the password in a Secret. Do not change the database's image or command."
  cluster:
    nodes: 1
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/postgres
        namespace: orders
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
      say: The database in orders is available
    - now:
        get: deployment/postgres
        namespace: orders
        where:
          anyOf:
            - spec.template.spec.containers[0].env[POSTGRES_PASSWORD].valueFrom.secretKeyRef: {exists: true}
            - spec.template.spec.containers[0].env[POSTGRES_PASSWORD]: {exists: false}
              spec.template.spec.containers[0].envFrom: {every: {secretRef: {exists: true}}}
            - spec.template.spec.containers[0].env[POSTGRES_PASSWORD]: {exists: false}
              spec.template.spec.containers[0].env[POSTGRES_PASSWORD_FILE]: {exists: true}
              spec.template.spec.volumes: {some: {secret: {exists: true}}}
      say: The password is in a Secret, not in the Deployment
    - command:
        run: >-
          kubectl exec -n orders deployment/postgres --
          sh -c 'echo "<${POSTGRES_PASSWORD:-$(cat $POSTGRES_PASSWORD_FILE)}>"'
        prints: <correct-horse>
      say: The password is unchanged
      otherwise: the container does not run, or gets another password than correct-horse
    - unchanged:
        get: deployment/postgres
        namespace: orders
        only:
          - spec.template.spec.containers[0].image
          - spec.template.spec.containers[0].command
          - spec.template.spec.containers[0].args
      say: The image and the command are unchanged
  hints:
    - "`kubectl get secrets` lists only one namespace. Which one is it, and where does the database run?"
    - A Pod can only reference Secrets in its own namespace.
    - The namespace orders also needs a Secret named postgres with the key `password`.
    - "`kubectl create secret generic postgres -n orders --from-literal=password=correct-horse`"
  solution:
    - apply -f solution.yaml
  because: |
    Secrets are namespaced, and the namespace is a security boundary. A user who can create Pods in a namespace can read
    all of its Secrets through those Pods, so references across namespaces are not allowed. If two namespaces need the
    same Secret, each needs a copy.
  otherSolutions:
    - say: The Secret is copied
      run: >-
        kubectl create secret generic postgres -n orders --from-literal=password=$(kubectl get secret postgres -o
        jsonpath='{.data.password}' | base64 -d)
    - say: A different Secret, loaded with envFrom
      run:
        - kubectl create secret generic login -n orders --from-literal=POSTGRES_PASSWORD=correct-horse
        - >-
          kubectl patch deployment/postgres -n orders -p 'spec: {template: {spec: {containers: [{name: postgres, env:
          null, envFrom: [{secretRef: {name: login}}]}]}}}'
    - say: The password is read from a mounted Secret
      run: >-
        kubectl apply -f solution.yaml && kubectl patch deployment/postgres -n orders -p 'spec: {template: {spec:
        {volumes: [{name: secret, secret: {secretName: postgres}}], containers: [{name: postgres, volumeMounts: [{name:
        secret, mountPath: /secret}], env: [{name: POSTGRES_PASSWORD, $patch: delete}, {name: POSTGRES_PASSWORD_FILE,
        value: /secret/password}]}]}}}'
  mistakes:
    - say: The password is hard-coded in the Deployment
      run: kubectl set env deployment/postgres -n orders POSTGRES_PASSWORD=correct-horse
      misses: The password is in a Secret
    - say: The password is base64-encoded twice
      run: kubectl create secret generic postgres -n orders --from-literal=password=Y29ycmVjdC1ob3JzZQ==
      misses: The password is unchanged
