apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: secret-next-door
spec:
  title: The Secret is there, and is not found
  question: |
    "The database in the namespace orders does not start: secret "postgres" not found. But I see it right here in
    `kubectl get secrets`! The password has to stay `correct-horse`, there is data behind it. Keep it in a Secret."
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
      say: The password stands in a Secret, not in the Deployment
    - command:
        run: >-
          kubectl exec -n orders deployment/postgres --
          sh -c 'echo "<${POSTGRES_PASSWORD:-$(cat $POSTGRES_PASSWORD_FILE)}>"'
        prints: <correct-horse>
      say: It is the password that the data was made with
  hints:
    - "`kubectl get secrets` shows one namespace. Which one, and where does the database run?"
    - A Pod reads Secrets of its own namespace only, and no reference can name another one.
    - There has to be a Secret "postgres" with the key "password" in orders, too.
    - "`kubectl create secret generic postgres -n orders --from-literal=password=correct-horse`"
  solution:
    - apply -f solution.yaml
  because: |
    Namespaces are the border of what may be read: who may create Pods in one can read all of its Secrets, and must not
    read those next door. So a Secret that two namespaces need exists twice.
  otherSolutions:
    - say: The Secret is copied
      run: >-
        kubectl create secret generic postgres -n orders --from-literal=password=$(kubectl get secret postgres -o
        jsonpath='{.data.password}' | base64 -d)
    - say: Another Secret, taken as a whole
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
    - say: The password is written into the Deployment
      run: kubectl set env deployment/postgres -n orders POSTGRES_PASSWORD=correct-horse
      misses: The password
    - say: The encoded password is encoded once more
      run: kubectl create secret generic postgres -n orders --from-literal=password=Y29ycmVjdC1ob3JzZQ==
      misses: It is the password
