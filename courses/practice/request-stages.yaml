apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: request-stages
spec:
  title: Get a request through every stage
  tags: [API server, RBAC, admission, ResourceQuota, Forbidden]
  guided: true
  inParts: true
  question: |
    ## Send a request as jane

    The user jane wants to create a Pod. `--as` sends a request in her name:

        kubectl run hello --image=nginx:1.27 --as=jane

    **Watch:** The request passes **authentication**, and **authorization** refuses it with 403 Forbidden.

    ## Give her the permission

    A *Role* lists what is allowed, and a *RoleBinding* grants that Role to a user. Create both:

    ```sh
    kubectl create role pod-creator --verb=create --resource=pods
    kubectl create rolebinding jane --role=pod-creator --user=jane
    ```

    **Watch:** Your own requests pass all five stages, and are stored in etcd.

    ## Send the request again

    **Predict:** A *ResourceQuota* allows only one Pod here, and one already exists. How far does her request get now?

    - [ ] Authorization refuses it again
    - [x] Admission refuses it
    - [ ] The Pod is stored, and stays Pending

        kubectl run hello --image=nginx:1.27 --as=jane

    **Watch:** It passes authorization. **Mutating admission** adds fields to the Pod, and **validating admission**
    refuses it. The status code is 403 again, but the stage is different.

    ## Raise the quota

    **Your turn:** This command opens the ResourceQuota in an editor. Under `spec`, change `pods` to `"2"`. Then save
    and close the editor.

        kubectl edit quota limits

    Then send her request again:

        kubectl run hello --image=nginx:1.27 --as=jane
  steps:
    - figure: request
      open: apiserver
      kubectl:
        - run first --image=nginx:1.27
        - create quota limits --hard=pods=1
  expect:
    - access: {as: jane, verb: create, resource: pods}
      say: jane may create Pods
    - now: {get: resourcequota/limits, where: {status.hard.pods: "2"}}
      say: The quota allows exactly two Pods
    - now: {get: pod/hello, where: {status.phase: Running}}
      say: The Pod hello runs
  hints:
    - Change `pods` under `spec` and `hard`. A change under `status` is ignored.
  script:
    - |
      kubectl patch quota limits -p '{"spec":{"hard":{"pods":"2"}}}'
      kubectl wait --for=jsonpath='{.status.hard.pods}'=2 quota/limits
      kubectl run hello --image=nginx:1.27 --as=jane
  because: Authorization considers the user, the verb and the resource. Admission also considers the content of the
    object. A request is stored only if every stage accepts it.
