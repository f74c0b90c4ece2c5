- name: starts-the-pods-of-all-nodes
  stage: start-containers
  rule: other-node
  edits:
    - {file: kubelet.py, old: 'field_selector=f"spec.nodeName={NODE_NAME}"', new: ""}
- name: drops-args
  stage: start-containers
  rule: wrong-container
  edits:
    - {file: kubelet.py, old: " args=spec.args,", new: ""}
- name: reports-running-after-the-first-container
  stage: status
  rule: false-status
  edits:
    - {file: pod_status.py, old: "len(latest) < len(pod.spec.containers)", new: "not latest"}
- name: restarts-after-success
  stage: restart-policy
  rule: restart-policy
  edits:
    - {file: pod_status.py, old: " and instance.exit_code != 0", new: ""}
- name: backs-off-linearly
  stage: back-off
  rule: back-off
  edits:
    - {file: kubelet.py, old: "10 * 2 ** (instance.attempt - 1)", new: "10 * instance.attempt"}
- name: always-allows-30-seconds
  stage: termination
  rule: grace-period
  edits:
    - {file: kubelet.py, old: pod.metadata.deletion_grace_period_seconds, new: "30"}
- name: sends-heartbeats-from-the-main-loop
  stage: heartbeats
  rule: heartbeat-blocked
  edits:
    - {file: kubelet.py, old: "threading.Thread(target=repeat, args=(send_heartbeat, 10), daemon=True).start()", new: ""}
    - {file: kubelet.py, old: "def sync(self):", new: "def sync(self):\n        send_heartbeat()"}
- name: cleans-up-at-startup
  stage: adoption
  rule: stopped-running-pod
  edits:
    - file: kubelet.py
      old: "self._runtime = runtime"
      new: "self._runtime = runtime\n        for old in runtime.list_pod_sandbox(): runtime.remove_pod_sandbox(old.id)"
- name: remembers-a-status-before-it-is-stored
  stage: fault-search
  rule: stuck-after-fault
  edits:
    - {file: kubelet.py, old: "self._api = api", new: "self._api = api\n        self._reported = {}"}
    - file: kubelet.py
      old: "if not contains(self._api.api_client.sanitize_for_serialization(pod.status), status):"
      new: "if self._reported.get(pod.metadata.uid) != status:\n            self._reported[pod.metadata.uid] = status"
