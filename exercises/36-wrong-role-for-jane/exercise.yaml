apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: wrong-role-for-jane
spec:
  title: Jane has read-only access but needs to deploy
  tags: [RBAC, RoleBinding, ClusterRole, roleRef]
  question: |
    "Jane has joined the team and needs to deploy in the namespace shop. I created a RoleBinding for her, but she only
    has read access. When I change its role, the API server responds with `field is immutable`. She should have
    exactly the permissions of `edit` in shop, and none elsewhere. No other user should gain permissions."
  cluster:
    nodes: 1
  until: 30s
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - access: {as: jane, verb: create, resource: deployments, namespace: shop}
      say: Jane can create Deployments in shop
    - access: {as: jane, verb: delete, resource: pods, namespace: shop}
      say: She can delete Pods there
    - permissions: {as: jane, role: edit, namespace: shop, exactly: true}
      points: 4
      say: She has exactly the permissions of edit in shop, and no other permission was granted
  hints:
    - "`kubectl -n shop get rolebindings -o wide` shows which subjects are bound to which role."
    - The roleRef of a binding is immutable, so that a user who may edit its subjects cannot switch it to a more
      powerful role.
    - Delete the RoleBinding and recreate it, or add a second one.
    - "`kubectl -n shop create rolebinding jane-edits --clusterrole=edit --user=jane`"
  solution:
    - delete rolebinding jane -n shop
    - apply -f solution.yaml
  because: |
    `edit` is a built-in ClusterRole. A RoleBinding grants its permissions in one namespace only. A ClusterRoleBinding
    would have granted them to Jane in every namespace.
  otherSolutions:
    - say: A second RoleBinding
      run: kubectl create rolebinding jane-edits -n shop --clusterrole=edit --user=jane
    - say: The RoleBinding is recreated with replace --force
      run: kubectl replace --force -f solution.yaml
  mistakes:
    - say: The ClusterRole edit, bound cluster-wide
      run: kubectl create clusterrolebinding jane --clusterrole=edit --user=jane
      misses: She has exactly
    - say: The ClusterRole admin
      run: kubectl create rolebinding jane-rules -n shop --clusterrole=admin --user=jane
      misses: She has exactly
    - say: edit for all authenticated users
      run: kubectl create rolebinding all -n shop --clusterrole=edit --group=system:authenticated
      misses: She has exactly
    - say: A Role with only a part of what edit allows
      run: >-
        kubectl create role deploy -n shop --verb='*' --resource=deployments,pods,services && kubectl create rolebinding
        deploy -n shop --role=deploy --user=jane
      misses: She has exactly
    - say: edit in kube-system, too
      run: >-
        for namespace in shop kube-system; do kubectl create rolebinding edit -n $namespace --clusterrole=edit
        --user=jane; done
      misses: She has exactly
