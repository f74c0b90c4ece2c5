- name: replaces-all-taints
  stage: new-nodes
  rule: taint-lost
  edits:
    - file: node_controller.py
      old: "{pair: taint for pair, taint in current.items() if taint.key not in (NOT_READY, UNREACHABLE)}"
      new: "{}"
- name: ignores-the-leases
  stage: heartbeats
  rule: marked-too-early
  edits:
    - {file: node_controller.py, old: "heartbeat = (renew_time, ", new: "heartbeat = (None, "}
- name: only-stops-scheduling
  stage: taints
  rule: not-tainted
  edits:
    - {file: node_controller.py, old: '("NoSchedule", "NoExecute") if may_evict else ', new: ""}
- name: marks-the-pods-of-all-nodes
  stage: pod-readiness
  rule: healthy-pod-changed
  edits:
    - {file: node_controller.py, old: 'field_selector=f"spec.nodeName={node.metadata.name}"', new: ""}
- name: trusts-the-clock-of-the-node
  stage: clock-skew
  rule: clock-skew
  edits:
    - file: node_controller.py
      old: "(heartbeat, time.monotonic())"
      new: "(heartbeat, (renew_time or node.metadata.creation_timestamp).timestamp())"
    - {file: node_controller.py, old: "time.monotonic() - seen_at", new: "time.time() - seen_at"}
- name: patches-without-a-resource-version
  stage: conflicts
  rule: lost-update
  edits:
    - file: node_controller.py
      old: "replace_node(node.metadata.name, node)"
      new: 'patch_node(node.metadata.name, {"spec": {"taints": node.spec.taints}})'
- name: evicts-from-all-nodes
  stage: full-disruption
  rule: mass-eviction
  edits:
    - {file: node_controller.py, old: ' if may_evict else ("NoSchedule",)', new: ""}
- name: marks-pods-only-at-the-transition
  stage: fault-search
  rule: stuck-after-fault
  edits:
    - file: node_controller.py
      old: "node = self.mark_unknown(node)"
      new: "node = self.mark_unknown(node); self.mark_pods_not_ready(node)"
    - {file: node_controller.py, old: 'if ready_status(node) == "Unknown":', new: "if False:"}
- name: removes-all-well-known-taints
  stage: new-nodes
  rule: taint-lost
  skipsEarlierStages: true
  edits:
    - file: node_controller.py
      old: "if taint.key not in (NOT_READY, UNREACHABLE)"
      new: 'if not taint.key.startswith("node.kubernetes.io/")'
- name: skips-nodes-without-a-lease
  stage: heartbeats
  rule: failure-not-detected
  skipsEarlierStages: true
  edits:
    - file: node_controller.py
      old: 'self.is_overdue(node) and ready_status(node) != "Unknown"'
      new: 'self.is_overdue(node) and ready_status(node) != "Unknown" and self.heartbeats[node.metadata.uid][0][0]'
- name: counts-only-leases-as-heartbeats
  stage: taints
  rule: marked-too-early
  skipsEarlierStages: true
  edits:
    - file: node_controller.py
      old: "(renew_time, ready and ready.last_heartbeat_time)"
      new: "(renew_time,)"
- name: crashes-after-a-conflict
  stage: conflicts
  rule: unhandled-error
  skipsEarlierStages: true
  edits:
    - file: node_controller.py
      old: "except client.ApiException as error:"
      new: "except KeyboardInterrupt as error:"
    - file: node_controller.py
      old: "except Exception as error:"
      new: "except KeyboardInterrupt as error:"
- name: counts-a-node-that-is-not-ready
  stage: full-disruption
  rule: mass-eviction
  skipsEarlierStages: true
  edits:
    - file: node_controller.py
      old: 'any(ready_status(node) == "True" and not self.is_overdue(node) for node in nodes)'
      new: 'any(ready_status(node) != "Unknown" for node in nodes)'
