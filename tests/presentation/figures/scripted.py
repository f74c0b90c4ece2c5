"""Feeds a figure with chosen moments, without running a cluster."""

from kubesim.api.resources import RESOURCES
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import write_of
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.figures.figure import Focus
from kubesim.sim import Decision, DecisionRecord, Effect, Origin, Record, Rule

READY = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}


class Script:
    def __init__(self, figure_type=None):
        self.cluster = ClusterState()
        self.figure = figure_type and figure_type(self.cluster)
        self._latest = {}

    def observe(self, source):
        moment = Moment(0, source)
        self.cluster.observe(moment)
        if self.figure:
            self.figure.observe(moment)

    def record(self, event, **fields):
        self.observe(Record(0, event, fields))

    def write(self, key, verb="ADDED", *, owner="", labels=None, initial=False, by="", **fields):
        """`key` is `Pod default/a`, and `owner` is `ReplicaSet/web`."""
        kind, path = key.split()
        namespace, _, name = path.rpartition("/")
        metadata = {"name": name, "namespace": namespace, "labels": labels}
        if owner:
            owner_kind, owner_name = owner.split("/")
            metadata["ownerReferences"] = [{"kind": owner_kind, "name": owner_name, "controller": True}]
        version = next(each.api_version for each in RESOURCES if each.kind == kind)
        obj = {"apiVersion": version, "metadata": metadata, "spec": {}, **fields}
        row = {"verb": verb, "kind": kind, "namespace": namespace, "name": name, "object": obj, "initial": initial}
        self.observe(write_of(row, Origin(0, by, ()), self.cluster.revision + 1, self._latest))

    def decide(self, by, key, rule, part="", **values):
        """Adds a decision to wait for a minute."""
        decision = Decision(Rule(rule, Effect.WAITS, brief="", text=""), values, (), 60, part)
        self.observe(DecisionRecord(1, 0, by, key, "", 0, decision, ()))

    def state(self):
        return self.figure.state(Focus())

    def description(self):
        return self.figure.describe(self.state(), Focus())
