- name: binds-every-pod
  stage: bind
  rule: other-scheduler
  edits:
    - {file: scheduler.py, old: "pod.spec.scheduler_name == SCHEDULER_NAME and ", new: ""}
- name: compares-only-taint-keys
  stage: taints
  rule: untolerated-taint
  edits:
    - {file: placement.py, old: 'and (toleration.operator == "Exists" or toleration.value == taint.value)', new: ""}
- name: counts-only-running-pods
  stage: resources
  rule: over-capacity
  edits:
    - {file: scheduler.py, old: 'not in ("Succeeded", "Failed")', new: '== "Running"'}
- name: takes-the-first-node
  stage: scoring
  rule: not-least-allocated
  edits:
    - {file: placement.py, old: "lambda node: allocated_share(node, placed)", new: "lambda node: node.metadata.name"}
- name: ignores-the-topology-key
  stage: affinity
  rule: pod-anti-affinity
  edits:
    - file: placement.py
      old: "any(has_matching_pod(term, node, placed) for"
      new: "any(has_matching_pod(term, node, [each for each in placed if each[1] is node]) for"
- name: polls-every-second
  stage: watch
  rule: polling
  edits:
    - {file: informer.py, old: "self._watch(resource_version or self._list())", new: "time.sleep(1); self._list()"}
- name: remembers-the-pods-but-not-their-nodes
  stage: watch
  rule: stale-cache
  edits:
    - file: scheduler.py
      old: "self._assumed = {uid: node for uid, node in self._assumed.items() if uid in pending}"
      new: "self._assumed = dict.fromkeys(self._assumed, 'done')"
    - {file: scheduler.py, old: "self._changed.clear()", new: "time.sleep(0.1); self._changed.clear()"}
- name: never-retries
  stage: conflicts
  rule: error-not-retried
  edits:
    - {file: scheduler.py, old: "return status in (404, 409)", new: "return True"}
- name: keeps-deleted-pods-after-410
  stage: fault-search
  rule: stuck-after-fault
  edits:
    - {file: informer.py, old: "self._objects = {each", new: "self._objects |= {each"}
- name: handles-no-errors
  solution: no-error-handling
  stage: conflicts
  rule: unhandled-error
  edits: []
- name: lists-the-nodes-once
  solution: no-error-handling
  stage: taints
  rule: cordoned-node
  edits:
    - {file: scheduler.py, old: "nodes = Informer(api.list_node, changed)", new: "nodes = api.list_node()"}
    - {file: scheduler.py, old: "list(nodes.items.values())", new: "nodes.items"}
- name: ignores-the-namespace-in-its-cache
  stage: bind
  rule: not-bound
  skipsEarlierStages: true
  edits:
    - file: informer.py
      old: "{each.metadata.uid: each"
      new: "{each.metadata.name: each"
    - file: informer.py
      old: "self._objects.pop(changed.metadata.uid, None)"
      new: "self._objects.pop(changed.metadata.name, None)"
    - file: informer.py
      old: "self._objects[changed.metadata.uid]"
      new: "self._objects[changed.metadata.name]"
- name: counts-only-the-first-container
  stage: resources
  rule: over-capacity
  skipsEarlierStages: true
  edits:
    - file: placement.py
      old: "for each in pod.spec.containers"
      new: "for each in pod.spec.containers[:1]"
- name: ignores-the-size-of-a-node
  stage: scoring
  rule: not-least-allocated
  skipsEarlierStages: true
  edits:
    - file: placement.py
      old: "sum(requested(node, name, placed) / allocatable(node, name) for name in RESOURCES)"
      new: 'requested(node, "cpu", placed)'
- name: reads-only-the-first-expression
  stage: affinity
  rule: node-affinity
  skipsEarlierStages: true
  edits:
    - file: placement.py
      old: "term.match_expressions"
      new: "term.match_expressions[:1]"
- name: forgets-assumed-pods-in-the-next-round
  stage: watch
  rule: stale-cache
  skipsEarlierStages: true
  edits:
    - file: scheduler.py
      old: "self._assumed = {uid: node for uid, node in self._assumed.items() if uid in pending}"
      new: "self._assumed = {}"
- name: retries-only-three-times
  stage: conflicts
  rule: stuck-after-error
  skipsEarlierStages: true
  edits:
    - file: scheduler.py
      old: "while not self._try_binding(pod, binding):\n"
      new: "for _ in range(3):\n            if self._try_binding(pod, binding): break\n"
- name: keeps-deleted-nodes-after-410
  stage: fault-search
  rule: unknown-node
  skipsEarlierStages: true
  edits:
    - file: informer.py
      old: "self._objects = {each"
      new: 'self._objects = (self._objects if "node" in self._list_objects.__name__ else {}) | {each'
