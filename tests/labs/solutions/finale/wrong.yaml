- name: takes-the-first-node
  stage: scheduler
  rule: not-spread
  edits:
    - file: ../../scheduler/reference/placement.py
      old: "lambda node: allocated_share(node, placed)"
      new: "lambda node: node.metadata.name"
- name: copies-only-the-containers
  stage: replicaset
  rule: incomplete-spec
  edits:
    - file: ../../replicaset/reference/replicaset.py
      old: spec=template.spec
      new: spec=client.V1PodSpec(containers=template.spec.containers)
- name: ignores-node-events
  stage: node-controller
  rule: pods-not-bound
  edits:
    - file: ../../scheduler/reference/scheduler.py
      old: api.list_node, self._changed
      new: api.list_node, threading.Event()
- name: hard-codes-the-node-name
  stage: kubelets
  rule: other-node
  edits:
    - {file: ../../kubelet/reference/kubelet.py, old: 'os.environ["NODE_NAME"]', new: '"node-1"'}
- name: counts-terminating-pods
  stage: node-failure
  rule: pods-not-created
  edits:
    - {file: ../../replicaset/reference/replicaset.py, old: "not pod.metadata.deletion_timestamp and ", new: ""}
- name: sees-only-ready-sandboxes
  stage: node-recovery
  rule: deleted-too-early
  edits:
    - file: ../../kubelet/reference/kubelet.py
      old: in self._runtime.list_pod_sandbox()
      new: in self._runtime.list_pod_sandbox() if sandbox.state == "SANDBOX_READY"
