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
      say: The application tries to list Pods, gets 403 Forbidden, and exits.
      kubectl: apply -f manifests/status-page.yaml
    - at: 30s
      say: You create a Role that allows listing Pods.
      kubectl: apply -f manifests/role.yaml
      ask:
        - question: Will the next attempt succeed?
          choices:
            - text: "No"
              right: true
              say: A Role defines permissions, but does not grant them to any user or ServiceAccount.
            - text: "Yes"
              say: The Role is not bound to the ServiceAccount yet.
    - at: 1m
      say: A RoleBinding grants the Role to the ServiceAccount.
      kubectl: apply -f manifests/binding.yaml
      ask:
        - question: Do you need to recreate the Pod for the permission to take effect?
          choices:
            - text: No, its token works as it is
              right: true
              say: The API server checks permissions on every request.
            - text: Yes, it needs a new token
              say: A token proves an identity (authentication). It contains no permissions (authorization).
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
