- name: counts-terminating-pods
  stage: reconcile
  rule: wrong-pod-count
  edits:
    - {file: replicaset.py, old: "not pod.metadata.deletion_timestamp and ", new: ""}
- name: counts-by-labels
  stage: ownership
  rule: too-few-pods
  edits:
    - file: replicaset.py
      old: "if is_controlled_by(pod, replica_set)]"
      new: "if replica_set.spec.selector.match_labels.items() <= pod.metadata.labels.items()]"
- name: sets-no-owner-reference
  stage: ownership
  rule: owner-reference
  edits:
    - {file: replicaset.py, old: "owner_references=[owner],", new: ""}
    - file: replicaset.py
      old: "if is_controlled_by(pod, replica_set)]"
      new: "if replica_set.spec.selector.match_labels.items() <= pod.metadata.labels.items()]"
- name: scales-a-deleted-owner
  stage: ownership
  rule: owner-deleted
  edits:
    - {file: replicaset.py, old: " and not replica_set.metadata.deletion_timestamp", new: ""}
- name: reports-every-pod-as-ready
  stage: status
  rule: wrong-status
  edits:
    - {file: replicaset.py, old: "sum(is_ready(pod) for pod in pods)", new: "len(pods)"}
- name: polls
  stage: informers
  rule: polling
  edits:
    - {file: informer.py, old: "self._watch(resource_version or self._list())", new: "time.sleep(4); self._list()"}
- name: trusts-the-cache
  stage: expectations
  rule: stale-cache
  edits:
    - {file: replicaset.py, old: "self.expectations.are_met(replica_set) and ", new: ""}
- name: merges-the-new-list
  stage: relist
  rule: missed-deletion
  edits:
    - {file: informer.py, old: "self._objects = {each", new: "self._objects |= {each"}
- name: continues-without-the-lease
  stage: leader-election
  rule: not-leader
  edits:
    - {file: replicaset.py, old: 'lambda: print("lost the Lease")', new: "threading.Event().wait"}
- name: shares-one-identity
  stage: leader-election
  rule: lease-not-expired
  edits:
    - {file: replicaset.py, old: "identity=uuid.uuid4()", new: 'identity="controller"'}
- name: waits-for-an-event-after-an-error
  stage: fault-search
  rule: stuck-after-fault
  edits:
    - {file: replicaset.py, old: "changed.wait(RESYNC_SECONDS)", new: "changed.wait()"}
    - {file: replicaset.py, old: "succeeded = False", new: "pass"}
- name: copies-the-labels-of-the-selector
  stage: reconcile
  rule: pod-template
  skipsEarlierStages: true
  edits:
    - file: replicaset.py
      old: "labels=template.metadata.labels"
      new: "labels=replica_set.spec.selector.match_labels"
- name: keeps-deleted-replica-sets
  stage: ownership
  rule: pod-template
  skipsEarlierStages: true
  edits:
    - file: informer.py
      old: "self._objects.pop(changed.metadata.uid, None)"
      new: '"replica" in self._list_objects.__name__ or self._objects.pop(changed.metadata.uid, None)'
- name: reports-the-desired-replicas
  stage: status
  rule: wrong-status
  skipsEarlierStages: true
  edits:
    - file: replicaset.py
      old: '"replicas": len(pods)'
      new: '"replicas": replica_set.spec.replicas'
- name: reconciles-before-the-lists-arrive
  stage: informers
  rule: too-many-pods
  skipsEarlierStages: true
  edits:
    - file: informer.py
      old: "args=(self._list(),)"
      new: "args=(None,)"
- name: has-expectations-without-a-timeout
  stage: relist
  rule: expectation-never-met
  skipsEarlierStages: true
  edits:
    - file: expectations.py
      old: " or time.monotonic() > deadline"
      new: ""
