apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: image
spec:
  title: Container images and registries
  tags: [image, registry, Pod, ImagePullBackOff]
  guided: true
  inParts: true
  question: |
    ## Run an image

    A container image packages an application with all the files that it needs. `docker build` creates an image,
    `docker push` uploads it to a registry, and every machine that runs it pulls it from there. A container is a running
    instance of an image. Kubernetes calls the machines nodes, and runs containers on them in Pods. Run the web server
    nginx:

    ```sh
    kubectl run hello --image=nginx:1.27
    kubectl wait --for=condition=Ready pod/hello
    kubectl describe pod hello
    ```

    The Events at the end show each step: Pulling, Pulled, Created, Started. The node keeps the image, so the next
    container there starts without a pull.

    ## Run images that no registry has

    Now try an image name with a typo, and a custom image:

    ```sh
    kubectl run typo --image=ngnix
    kubectl run mine --image=my-app:1.0
    kubectl wait --for=condition=Ready pod/mine
    kubectl get pods
    ```

    The Pod `typo` cannot start, because the node cannot pull its image.

    `mine` runs although its image is not in any registry. kubesim behaves as if you had built `my-app:1.0` and loaded
    it onto the nodes, as `minikube image load` does. Its event says "already present on machine". With
    `--image-pull-policy=Always`, the node contacts the registry, and the pull fails.
  steps:
    - figure: dependencies
      stops: []
  expect:
    - eventually: {get: pod/hello, where: {status.phase: Running}}
      say: The Pod hello is running
    - eventually:
        get: pod/typo
        where:
          status.containerStatuses[0].state.waiting.reason: {oneOf: [ErrImagePull, ImagePullBackOff]}
      say: The Pod typo cannot pull its image
  hints:
    - Run the commands in order. `kubectl get pods` shows the status of each Pod.
  because: The API server stores the Pod first, without checking its image. The kubelet, the agent on the node, pulls
    the image later.
  ask:
    question: When does the kubelet stop retrying the pull for the Pod typo?
    choices:
      - text: After 20 attempts, when it deletes the Pod
        say: A failed pull does not delete the Pod.
      - text: Only when a pull succeeds, or you delete the Pod
        right: true
        say: ImagePullBackOff means that it waits between attempts, up to five minutes.
      - text: After an hour, when the Pod moves to another node
        say: A Pod stays on the same node for its whole lifetime.
