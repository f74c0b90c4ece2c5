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

    A *manifest* is a YAML file that describes the *desired state* of an object: what you want to exist.

    `cat` writes this one to the file `greeter.yaml`, and `kubectl apply` sends it to the cluster:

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

    **Watch:** The Deployment `greeter` is created, and gets one Pod.

    ## Change the file

    To change an object, change its file and apply it again.

    **Your turn:** Open the **Editor**, and change `replicas` in `greeter.yaml` from 1 to 2. That is the number of Pods.

    Then apply the changed file:

    ```sh
    kubectl apply -f greeter.yaml
    kubectl get pods
    ```

    **Watch:** kubectl prints "configured", and there are two Pods. If it prints "unchanged", edit the file and run the
    commands again.

    ## Edit the live object

    `kubectl edit` opens the object that the cluster stores, so it needs no file:

        kubectl edit deployment greeter

    **Your turn:** Run the command. Scroll down to `containers:`, and change the image in the next line from
    `nginx:1.27` to `nginx:1.28`. Then save and close the editor.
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
    - |
      sed -i.bak 's/replicas: 1/replicas: 2/' greeter.yaml
      kubectl apply -f greeter.yaml
      KUBE_EDITOR='sed -i.bak s/nginx:1.27/nginx:1.28/' kubectl edit deployment greeter
  hints:
    - In the editor, the image is under `spec`, `template`, `spec`, `containers`. Keep the indentation as it is.
    - If the editor is vi, press `i` to type, then Escape and `:wq` to save and close it.
  because: Both commands change the desired state that the cluster stores. Controllers then create and delete
    Pods until the actual state matches it.
  ask:
    question: You apply greeter.yaml again. Which image do the Pods run afterwards?
    choices:
      - text: nginx 1.28, because that change is newer
        say: "`kubectl edit` changed only the live object, and the file still has the old image."
      - text: nginx 1.27, as in the file
        right: true
        say: That is why teams change the file, and keep it in version control.
