apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: waiting-for-a-friend
spec:
  title: A Pod is stuck in Init:0/1
  tags: [init containers, Service, DNS, logs]
  question: |
    "The Pod of the booking service has been stuck in Init:0/1 since it was created. By design, it waits until its
    database is reachable, but the database Pod mariadb-0 is Running. The booking service has worked for years, so
    please fix this without changing it."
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
    - unchanged:
        get: deployment/booking
      say: The Deployment booking is unchanged
    - request: {from: mariadb-0, to: "database:80"}
      say: The host that booking waits for is reachable
    - now:
        get: endpointslices
        where:
          endpoints: {some: {addresses: {contains: {get: pod/mariadb-0, field: status.podIP}}}}
      say: That hostname points to mariadb-0
  hints:
    - "Init containers run before the app containers and have separate logs: `kubectl logs POD -c wait-for-database`."
    - The init container looks up a hostname in a loop. Which one?
    - The cluster DNS resolves Service names, not Pod names. Look at `kubectl get services`.
    - "Create a Service named database for the Pods with the label app=mariadb:
      `kubectl expose pod mariadb-0 --name=database --port=80`."
  solution:
    - apply -f solution.yaml
  because: |
    The cluster DNS has a record for every Service. The database was deployed without a Service, so the lookup in the
    init container kept failing. Once the Service exists, the init container completes and the kubelet starts the app
    container.
  otherSolutions:
    - say: A headless Service
      run: kubectl expose pod mariadb-0 --name=database --port=80 --cluster-ip=None
    - say: A Service with a different name, and an ExternalName alias
      run: >-
        kubectl expose pod mariadb-0 --name=mariadb --port=80 && kubectl create service externalname database
        --external-name=mariadb.default.svc.cluster.local
  mistakes:
    - say: The init container is removed
      run: "kubectl patch deployment/booking -p 'spec: {template: {spec: {initContainers: null}}}'"
      misses: The Deployment booking
    - say: A Service that selects nothing
      run: kubectl create service clusterip database --tcp=80
      misses: The host that
    - say: An unrelated Pod responds instead of the database
      run: kubectl run database --image=nginx:1.27 --port=80 --expose
      misses: That hostname points
