apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: forbidden
spec:
  title: "RBAC: a ServiceAccount gets 403 Forbidden"
  tags: [RBAC, Forbidden, ServiceAccount, Role, RoleBinding]
  about: |
    A status page lists the Pods in its namespace. It authenticates to the API server as the ServiceAccount of its Pod.
    With role-based access control (RBAC), the request is forbidden until a Role allows it and a RoleBinding grants that
    Role to the ServiceAccount.
  replayable: true
  seed: 1
  cluster:
    nodes: 1
  until: 2m
  steps:
    - at: 0s
      open: apiserver
      kubectl: apply -f manifests/status-page.yaml
      stops:
        - see: request pod
          where: {verb: list}
          mark: request
          figure: dependencies
          show: [permissions]
          title: A request from a Pod
          say: >-
            A status page in a Pod asks the **API server** for a list of Pods. This server manages the cluster's
            objects, and checks every request.
        - mark: account
          title: A ServiceAccount
          say: >-
            **Authentication** checks who sent the request. The Pod sends a **token**, a secret text that identifies its
            **ServiceAccount**: an account for programs.
          note: Kubernetes puts this token into a file in the container.
        - mark: apiserver
          title: Forbidden
          say: >-
            **Authorization** decides what that account may do. No rule allows it to list Pods, so the response is
            **{code} {reason}**.
          note: >-
            The message says which permission is missing: who may not do what, and in which namespace (group of
            objects).
        - see: pod_waits pod
          after: 20s
          mark: attempts
          title: The application fails
          say: >-
            The status page exits with this error. The node restarts the container of Pod {pod} with longer and longer
            pauses, shown as CrashLoopBackOff.
    - at: 30s
      kubectl: apply -f manifests/role.yaml
      stops:
        - see: request role
          where: {verb: create}
          after: 0s
          mark: role/look-at-pods
          title: A Role
          say: You create a **Role**, a list of permissions. This one allows listing Pods.
          note: Roles are part of **RBAC**, role-based access control. The API server stores them in etcd, its database.
          ask:
            question: Will the status page's next attempt succeed?
            choices:
              - text: "No"
                right: true
                say: A Role defines permissions, but does not grant them to any account.
              - text: "Yes"
                say: Nothing connects the Role with the ServiceAccount yet.
        - see: request pod
          where: {verb: list}
          after: 1s
          mark: binding
          title: Still forbidden
          say: Authorization refuses the next attempt, too. The Role has not been granted to any account.
    - at: 1m
      kubectl: apply -f manifests/binding.yaml
      stops:
        - see: request rolebinding
          where: {verb: create}
          after: 0s
          mark: binding
          title: A RoleBinding
          say: You create a **RoleBinding**, which grants the Role to the ServiceAccount.
          note: A RoleBinding can also name users and groups.
          ask:
            question: Do you need to recreate the Pod for the permission to take effect?
            choices:
              - text: No, its token works as it is
                right: true
                say: The API server checks permissions on every request.
              - text: Yes, it needs a new token
                say: A token proves an identity. It contains no permissions.
        - see: request pod
          where: {verb: list}
          after: 1s
          mark: apiserver
          title: Allowed
          say: >-
            The same Pod sends the same token, and authorization now finds the RoleBinding. A permission needs both
            objects: a Role and a binding.
  expect:
    - always:
        get: pods
        selector: app=status-page
        where:
          status.containerStatuses[page].lastState.terminated.exitCode: 1
          anyOf:  # A real kubelet may restart the container in this window, and it fails again.
            - status.containerStatuses[page].state.running: {exists: false}
            - status.containerStatuses[page].state.running.startedAt: {newerThan: 5s}
      from: 45s
      by: 1m
      say: a Role alone grants no access
    - stays:
        get: pods
        selector: app=status-page
        where:
          status.conditions[Ready].status: "True"
      by: 1m50s
      say: with the RoleBinding, the next attempt succeeds
      timing:
        tolerance: 12s
        later: 30s
        because: a real kubelet checks a crashed container only at intervals, with a random delay
