apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: claim-not-mounted
spec:
  title: Why does PostgreSQL lose its data when its Pod restarts, although the StatefulSet has a PVC?
  cluster:
    nodes: 1
    addons:
    - default-storageclass
    - storage-provisioner
  until: 130s
  steps:
  - at: 0s
    kubectl: apply -f objects.yaml
  - at: 60s
    kubectl: exec db-0 -- psql -U postgres -c "create table orders (id int)"
  - at: 70s
    kubectl: delete pod db-0
  - at: 120s
    kubectl: exec db-0 -- psql -U postgres -c "select * from orders"
    refused: orders
