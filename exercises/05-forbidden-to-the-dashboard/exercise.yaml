apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: forbidden-to-the-dashboard
spec:
  title: The status page gets "Forbidden" from the API
  tags: [RBAC, Role, RoleBinding, ServiceAccount, Forbidden]
  question: |
    "Our status page should list the Pods in the namespace shop and show their logs. It runs there as the ServiceAccount
    status-page, but every API request fails with `forbidden`. Please do not use cluster-admin. Give it no more than the
    built-in role `view` allows in shop, and nothing in other namespaces. Do not give other accounts any new
    permissions, not even accounts that do not exist yet."
  cluster:
    nodes: 1
  until: 30s
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - access: {as: "system:serviceaccount:shop:status-page", verb: list, resource: pods, namespace: shop}
      say: The status page can list Pods in shop
    - access: {as: "system:serviceaccount:shop:status-page", verb: get, resource: pods/log, namespace: shop}
      say: It can read their logs
    - permissions: {as: "system:serviceaccount:shop:status-page", role: view, namespace: shop}
      points: 4
      say: It has only read access in shop, without Secrets, and no other account has new permissions
  hints:
    - "Impersonate the ServiceAccount to test its permissions:
      `kubectl auth can-i list pods -n shop --as=system:serviceaccount:shop:status-page`."
    - In RBAC, a Role lists permissions and a RoleBinding grants them to subjects.
      `kubectl -n shop get role,rolebinding -o wide` shows both.
    - The RoleBinding refers to a ServiceAccount in another namespace. Also compare the Role's resources with what the
      page needs.
    - "Set `namespace: shop` in the RoleBinding's subject, and add the resource `pods/log` to the Role."
  solution:
    - apply -f solution.yaml
  because: |
    A ServiceAccount is identified by its namespace and its name, so default/status-page and shop/status-page are
    different accounts. Logs are a subresource, pods/log, and need a separate permission: permission to read Pods does
    not include their logs.
  otherSolutions:
    - say: The built-in ClusterRole view, bound in this namespace
      run: kubectl create rolebinding page -n shop --clusterrole=view --serviceaccount=shop:status-page
    - say: A custom ClusterRole, bound in this namespace
      run: >-
        kubectl create clusterrole logs --verb=get,list --resource=pods,pods/log && kubectl create rolebinding page -n
        shop --clusterrole=logs --user=system:serviceaccount:shop:status-page
  mistakes:
    - say: The old subject stays bound, and gains the new permission
      run: >-
        kubectl apply -f solution.yaml && kubectl patch rolebinding status-page-looks-at-pods -n shop --type=json -p
        '[{"op": "add", "path": "/subjects/-", "value": {"kind": "ServiceAccount", "name": "status-page", "namespace":
        "default"}}]'
      misses: It has only
    - say: The ClusterRole view, bound cluster-wide
      run: kubectl create clusterrolebinding page --clusterrole=view --serviceaccount=shop:status-page
      misses: It has only
    - say: The ClusterRole edit
      run: kubectl create rolebinding page -n shop --clusterrole=edit --serviceaccount=shop:status-page
      misses: It has only
    - say: The Role is bound to every ServiceAccount in shop
      run: >-
        kubectl create rolebinding all -n shop --clusterrole=view --group=system:serviceaccounts:shop
      misses: It has only
    - say: Permission to run commands in Pods as well
      run: >-
        kubectl apply -f solution.yaml && kubectl create role exec -n shop --verb=create --resource=pods/exec && kubectl
        create rolebinding exec -n shop --role=exec --serviceaccount=shop:status-page
      misses: It has only
