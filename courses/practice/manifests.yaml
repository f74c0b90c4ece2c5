apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: manifests
spec:
  title: Manifests, kubectl apply and kubectl edit
  tags: [manifest, YAML, kubectl apply, kubectl edit, desired state]
  guided: true
  inParts: true
  question: |
    ## Apply a manifest

    A manifest is a YAML file that describes the desired state of an object. This one describes a Deployment with one
    Pod. `kubectl apply` sends it to the cluster:

    ```sh
    cat > greeter.yaml <<'END'
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: greeter
    spec:
      replicas: 1
      selector:
        matchLabels: {app: greeter}
      template:
        metadata:
          labels: {app: greeter}
        spec:
          containers:
            - name: nginx
              image: nginx:1.27
    END
    kubectl apply -f greeter.yaml
    ```

    ## Change the file

    To change the object, change the file and apply it again. Here `sed` sets `replicas` to 2:

    ```sh
    sed -i.bak 's/replicas: 1/replicas: 2/' greeter.yaml
    kubectl apply -f greeter.yaml
    kubectl rollout status deployment/greeter
    ```

    ## Edit the live object

    If you have no file, `kubectl edit` opens the live object in an editor. Scroll past the annotations to
    `containers:`, and change `image: nginx:1.27` to `image: nginx:1.28` there. Then save and close the editor. If the
    editor is vi, press `i` to type, then Escape and `:wq` to save.

        kubectl edit deployment greeter
  expect:
    - eventually: {get: deployment/greeter, where: {status.availableReplicas: 2}}
      say: The Deployment greeter has two available Pods
    - eventually:
        get: pods
        selector: app=greeter
        where:
          spec.containers[0].image: nginx:1.28
          status.phase: Running
      say: The Pods of greeter run nginx 1.28
  script:
    - KUBE_EDITOR='sed -i.bak s/nginx:1.27/nginx:1.28/' kubectl edit deployment greeter
  hints:
    - In the editor, the image is under `spec`, `template`, `spec`, `containers`. Keep the indentation as it is.
  because: Both commands change the desired state that the API server stores. The controllers then reconcile the Pods
    with it.
  ask:
    question: You apply greeter.yaml again. Which image do the Pods run afterwards?
    choices:
      - text: nginx 1.28, because that change is newer
        say: "`kubectl edit` changed only the live object, and the file still has the old image."
      - text: nginx 1.27, as in the file
        right: true
        say: That is why teams change the file, and keep it in version control.
