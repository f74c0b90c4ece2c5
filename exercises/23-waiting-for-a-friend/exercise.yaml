apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: waiting-for-a-friend
spec:
  title: A Pod that never gets past Init
  question: |
    "The booking service says Init:0/1 and nothing more. It waits until the database can be reached, that is on purpose.
    But the database runs, look: mariadb-0, Running! The booking service has been in use for years; leave it as it is."
  cluster:
    nodes: 2
    addons: [dns]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/booking
        where:
          status.availableReplicas: 1
      say: The booking service is available
    - now:
        get: deployment/booking
        where:
          spec.template.spec.initContainers[wait-for-database].command[2]: >-
            until nslookup database; do echo waiting for database; sleep 5; done
      say: It still waits for its database first
    - request: {from: mariadb-0, to: "database:80"}
      say: What booking waits for is there
    - now:
        get: endpointslices
        where:
          endpoints: {some: {addresses: {contains: {get: pod/mariadb-0, field: status.podIP}}}}
      say: The name leads to mariadb-0
  hints:
    - Init containers run before all others, and have logs of their own. `kubectl logs POD -c wait-for-database`
    - It asks for a name, again and again. Which one?
    - Pods have no names that others could ask for. A Service has one. `kubectl get services`
    - "Make a Service called database, for the Pods with the label app=mariadb: `kubectl expose pod mariadb-0
      --name=database --port=80`."
  solution:
    - apply -f solution.yaml
  because: |
    A name in the cluster's DNS is a Service's name. Somebody made the database and forgot its Service, so the loop in
    the init container asks for a name that nobody has, and ends as soon as somebody has it.
  otherSolutions:
    - say: A headless Service
      run: kubectl expose pod mariadb-0 --name=database --port=80 --cluster-ip=None
    - say: A Service of another name, and an alias
      run: >-
        kubectl expose pod mariadb-0 --name=mariadb --port=80 && kubectl create service externalname database
        --external-name=mariadb.default.svc.cluster.local
  mistakes:
    - say: The init container is removed
      run: "kubectl patch deployment/booking -p 'spec: {template: {spec: {initContainers: null}}}'"
      misses: It still waits
    - say: A Service that selects nothing
      run: kubectl create service clusterip database --tcp=80
      misses: What booking
    - say: Another Pod answers in place of the database
      run: kubectl run database --image=nginx:1.27 --port=80 --expose
      misses: The name
