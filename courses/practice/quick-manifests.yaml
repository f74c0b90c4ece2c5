apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: quick-manifests
spec:
  title: Generate manifests with kubectl
  tags: [kubectl, dry-run, kubectl explain, manifest]
  guided: true
  inParts: true
  question: |
    ## Generate a manifest

    In the exam you have only a few minutes for each task, so let kubectl generate your manifests.
    `--dry-run=client -o yaml` prints the object that a command would create:

    ```sh
    kubectl create namespace exam
    kubectl create deployment api -n exam --image=nginx:1.27 --dry-run=client -o yaml > exam-api.yaml
    kubectl apply -f exam-api.yaml
    ```

    ## Look up a field

    `kubectl explain` documents each field of a manifest:

    ```sh
    kubectl explain deployment.spec.strategy.type
    ```

    **Watch:** The description ends with the possible values, `Recreate` and `RollingUpdate`.

    ## Change it with commands

    Many common changes have a dedicated command:

    ```sh
    kubectl create configmap api -n exam --from-literal=COLOUR=blue
    kubectl set env deployment/api -n exam --from=configmap/api
    kubectl set resources deployment/api -n exam --requests=cpu=100m --limits=memory=128Mi
    ```

    ## Verify the result

    Always check that a change has taken effect:

    ```sh
    kubectl rollout status deployment/api -n exam
    kubectl get deployment api -n exam -o jsonpath='{.spec.template.spec.containers[0].resources}'; echo
    ```

    **Watch:** The container has the memory limit and the CPU request.
  checkDurability: true
  expect:
    - now:
        get: pods
        namespace: exam
        where:
          spec.containers[0].env[COLOUR]: {exists: true}
          spec.containers[0].resources.limits.memory: 128Mi
          status.phase: Running
      say: The Deployment api runs in exam, with its environment variable and memory limit
  hints:
    - Without `-n exam`, kubectl uses the namespace default.
  because: Imperative commands and declarative manifests create the same objects, and the exam grades only the result.
  ask:
    question: Does exam-api.yaml contain the memory limit now?
    choices:
      - text: "Yes"
        say: "`kubectl set` changed only the object in the cluster."
      - text: "No"
        right: true
        say: Changes to the live object are not written back to the file.
