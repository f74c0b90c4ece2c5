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

    An *image* packages an application with all the files that it needs. A *container* is a running instance of an
    image.

    Kubernetes runs each container in a *Pod*. Use its command-line tool, kubectl, to create the Pod `hello` from the
    image of the web server nginx:

    ```sh
    kubectl run hello --image=nginx:1.27
    kubectl wait --for=condition=Ready pod/hello
    kubectl get pods
    ```

    **Watch:** The status of `hello` is Running.

    ## See how it started

    The machines of a cluster are called *nodes*. Before a node can start a container, it *pulls* (downloads) the image
    from a *registry*, a server that stores images. Show the details of the Pod:

    ```sh
    kubectl describe pod hello
    ```

    **Watch:** The output ends with the Pod's events. The *kubelet*, the agent on the node, reports each of its steps:
    Pulling, Pulled, Created and Started.

    ## Run a missing image

    Now try an image name with a typo, `ngnix`. The command `sleep 3` waits three seconds for the result:

    ```sh
    kubectl run typo --image=ngnix
    sleep 3
    kubectl get pods
    ```

    **Watch:** The Pod `typo` is created, but its node cannot pull the image. Its status alternates between ErrImagePull
    and ImagePullBackOff, the wait before the next attempt.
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
  because: Kubernetes stores the Pod first, without checking its image. The kubelet pulls the image later.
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
