apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: forbidden-to-the-dashboard
spec:
  title: The status page says "forbidden"
  question: |
    "Our status page should list the Pods of the namespace shop and show their logs. It runs there as the ServiceAccount
    status-page, and all it hears is `forbidden`. Please no cluster-admin: security reads along, and it must not be able
    to delete anything. Give it read access only, not to Secrets or other namespaces, and give other accounts no new
    permissions."
  cluster:
    nodes: 1
  until: 30s
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - access: {as: "system:serviceaccount:shop:status-page", verb: list, resource: pods, namespace: shop}
      say: The status page may list Pods in shop
    - access: {as: "system:serviceaccount:shop:status-page", verb: get, resource: pods/log, namespace: shop}
      say: It may read their logs
    - command:
        run: kubectl auth can-i --list -n shop --as=system:serviceaccount:shop:status-page
        prints: {not: {matches: '(?m)^(?!selfsubject).*(create|delete|patch|update|impersonate|\*)[a-z ]*\] *$'}}
      say: It may not delete, create or change anything
    - command:
        run: kubectl auth can-i --list -n shop --as=system:serviceaccount:shop:status-page
        prints: {not: {matches: '(?m)^(secrets|\*)'}}
      say: It may not read Secrets
    - command:
        run: >-
          for namespace in $(kubectl get namespaces -o jsonpath='{.items[*].metadata.name}'); do
          [ $namespace = shop ] ||
          kubectl auth can-i --list -n $namespace --as=system:serviceaccount:shop:status-page; done
        prints: {not: {matches: '(?m)^(pods|secrets|configmaps|services|deployments|\*)'}}
      say: It sees nothing of other namespaces
    - command:
        run: kubectl auth can-i --list -n shop --as=system:serviceaccount:shop:default
        prints: {not: {matches: '(?m)^(pods|\*)'}}
      say: Other ServiceAccounts in shop have no new permissions
  hints:
    - "Ask the cluster in the page's name: `kubectl auth can-i list pods -n shop
      --as=system:serviceaccount:shop:status-page`."
    - A Role says what may be done, a RoleBinding says who may do it. `kubectl -n shop get role,rolebinding -o wide`
      shows both.
    - The binding names a ServiceAccount in another namespace. And compare the Role's resources with what the page
      wants.
    - "Put `namespace: shop` into the binding's subject, and add the resource `pods/log` to the Role."
  solution:
    - apply -f solution.yaml
  because: |
    A ServiceAccount is known by its name and its namespace: default/status-page is somebody else. And logs are a
    subresource with a right of its own; who may read Pods may not yet read what they print.
  otherSolutions:
    - say: The built-in role view, in this namespace
      run: kubectl create rolebinding page -n shop --clusterrole=view --serviceaccount=shop:status-page
    - say: A ClusterRole of its own, bound in this namespace
      run: >-
        kubectl create clusterrole logs --verb=get,list --resource=pods,pods/log && kubectl create rolebinding page -n
        shop --clusterrole=logs --user=system:serviceaccount:shop:status-page
  mistakes:
    - say: The role view in the whole cluster
      run: kubectl create clusterrolebinding page --clusterrole=view --serviceaccount=shop:status-page
      misses: It sees nothing
    - say: The role edit
      run: kubectl create rolebinding page -n shop --clusterrole=edit --serviceaccount=shop:status-page
      misses: It may not delete
    - say: All verbs for Deployments as well
      run: >-
        kubectl create role all -n shop --verb='*' --resource=deployments && kubectl create rolebinding all -n shop
        --role=all --serviceaccount=shop:status-page && kubectl apply -f solution.yaml
      misses: It may not delete
    - say: Permission to run commands in Pods as well
      run: >-
        kubectl apply -f solution.yaml && kubectl create role exec -n shop --verb=create --resource=pods/exec && kubectl
        create rolebinding exec -n shop --role=exec --serviceaccount=shop:status-page
      misses: It may not delete
