apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: wrong-role-for-jane
spec:
  title: Jane may look, and not touch
  question: |
    "Jane joins the team and should deploy in the namespace shop. I bound her to a role, and she can only look. When I
    correct the role in the binding, the cluster refuses: `cannot change roleRef`. In shop she may do what `edit`
    allows, and elsewhere nothing."
  cluster:
    nodes: 1
  until: 30s
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - access: {as: jane, verb: create, resource: deployments, namespace: shop}
      say: Jane may create Deployments in shop
    - access: {as: jane, verb: delete, resource: pods, namespace: shop}
      say: She may delete Pods there
    - command:
        run: >-
          for resource in services configmaps secrets jobs ingresses statefulsets; do
          kubectl auth can-i patch $resource -n shop --as=jane || exit 1; done
      say: She may change Services there, and the other resources that edit covers
    - access: {as: jane, verb: create, resource: rolebindings, namespace: shop, allowed: false}
      say: She may not give rights to others
    - command:
        run: >-
          for namespace in $(kubectl get namespaces -o jsonpath='{.items[*].metadata.name}'); do
          [ $namespace = shop ] || kubectl auth can-i --list -n $namespace --as=jane; done
        prints: {not: {matches: '(?m)^(pods|secrets|configmaps|services|deployments|nodes|namespaces|\*)'}}
      say: She may not even look at other namespaces
    - access: {as: joe, verb: list, resource: pods, namespace: shop, allowed: false}
      say: Others have got no rights by this
  hints:
    - "`kubectl -n shop get rolebindings -o wide` shows who has which role."
    - A binding keeps its role for life, so that nobody who may only add names to it can give them other rights.
    - What cannot be changed can be deleted and made again, or there can be a second one.
    - "`kubectl -n shop create rolebinding jane-edits --clusterrole=edit --user=jane`"
  solution:
    - delete rolebinding jane -n shop
    - apply -f solution.yaml
  because: |
    `edit` is a ClusterRole, and a RoleBinding gives its rights in one namespace only. With a ClusterRoleBinding Jane
    could have edited all of them.
  otherSolutions:
    - say: A second binding
      run: kubectl create rolebinding jane-edits -n shop --clusterrole=edit --user=jane
    - say: The binding is replaced by force
      run: kubectl replace --force -f solution.yaml
  mistakes:
    - say: edit in the whole cluster
      run: kubectl create clusterrolebinding jane --clusterrole=edit --user=jane
      misses: She may not even
    - say: admin
      run: kubectl create rolebinding jane-rules -n shop --clusterrole=admin --user=jane
      misses: She may not give
    - say: edit for all who can log in
      run: kubectl create rolebinding all -n shop --clusterrole=edit --group=system:authenticated
      misses: Others
    - say: A Role with only a part of what edit allows
      run: >-
        kubectl create role deploy -n shop --verb='*' --resource=deployments,pods,services && kubectl create rolebinding
        deploy -n shop --role=deploy --user=jane
      misses: She may change
    - say: edit in kube-system, too
      run: >-
        for namespace in shop kube-system; do kubectl create rolebinding edit -n $namespace --clusterrole=edit
        --user=jane; done
      misses: She may not even
