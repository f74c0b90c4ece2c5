drain-single-replica:
  thread: https://github.com/tektoncd/pipeline/issues/3774
  question: Why does kubectl drain retry the same Pod forever?
  answer: The PDB requires one available Pod, and there is only one. Scale up or relax the PDB.
  steps:
    - Deployment/web: {}
    - create pdb web --selector app=web --min-available 1
    - 15
    - drain node-1 &
    - 20
  why: node/node-1
  rules: [{eviction.check.blocked: {budget: web}}, pdb.requires-all-pods]

drain-without-spare-node:
  thread: https://github.com/kubernetes/kubernetes/issues/83307
  question: Why does the drain of my only node stop after the first Pod?
  answer: The replacement has no node to run on, so the PDB allows no further eviction.
  steps:
    - Deployment/web: {replicas: 2}
    - create pdb web --selector app=web --max-unavailable 1
    - 15
    - drain node-1 &
    - 20
  why: node/node-1
  rules: [{eviction.check.blocked: {budget: web}}, pdb.too-few-healthy, scheduler.cordoned]

drain-broken-pod:
  thread: https://github.com/gravitational/gravity/issues/1277
  question: Why does a Pod that is not even working block the drain?
  answer: The PDB is already violated, so unready Pods cannot be evicted either. Delete the Pod.
  steps:
    - Deployment/web: {container: {readinessProbe: {tcpSocket: {port: 81}}}}
    - create pdb web --selector app=web --min-available 1
    - 15
    - drain node-1 &
    - 20
  why: node/node-1
  rules: [{eviction.check.blocked-unhealthy: {budget: web}}]

pod-with-finalizer:
  thread: https://kubblai.com/atlas/pod-stuck-terminating
  question: Why is the Pod stuck in Terminating on a healthy node?
  answer: It has a finalizer whose controller does not remove it.
  steps: [{Pod/web: {metadata: {finalizers: [example.com/cleanup]}}}, 10, delete pod web, 40]
  why: pod/web
  rules: [{deletion.awaits-finalizers: {finalizers: [example.com/cleanup]}}]
