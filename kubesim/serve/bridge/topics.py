"""Topics and payloads: pure functions that map events to messages; see docs/reference/mqtt.md.

kubesim/CLUSTER/bridge                       retained: whether the cluster is connected; the last will
kubesim/CLUSTER/clock                        retained
kubesim/CLUSTER/student                      retained: the exercise, and the idle time
kubesim/CLUSTER/nodes/NAME/status            retained; empty once it is deleted
kubesim/CLUSTER/pods/NAMESPACE/NAME/status   retained; empty once it is deleted
kubesim/CLUSTER/components/NAME/status       retained
kubesim/CLUSTER/trace/KIND                   every line of the trace
kubesim/CLUSTER/cmd/WHAT                     incoming commands
kubesim/CLUSTER/answers/ID                   their results
"""

import re
from typing import Any, NamedTuple

from kubesim.api import json_codec
from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.history.recording import Change
from kubesim.sim import Host

SCHEMA = 1
ROOT = "kubesim"
# Quality of service: 0 at most once, 1 at least once.
QOS_STATE = 1
QOS_TRACE = 1
QOS_CLOCK = 0  # The next one follows within a second.
ON_ITS_WAY = ("", "ContainerCreating", "PodInitializing", "Completed")
UNSAFE = re.compile(r"[/+#\0]")

Fields = dict[str, Any]


class Message(NamedTuple):
    """One MQTT message."""

    topic: str
    payload: bytes
    qos: int
    retain: bool


class Topics:
    """The topics of one cluster."""

    def __init__(self, prefix: str, cluster: str) -> None:
        self.cluster = cluster
        self.base = f"{prefix}{ROOT}/{cluster}/"
        self.bridge = f"{self.base}bridge"
        self.clock = f"{self.base}clock"
        self.student = f"{self.base}student"
        self.commands = f"{self.base}cmd/+"
        self.states = tuple(f"{self.base}{kind}/#" for kind in ("nodes", "pods", "components"))

    def trace(self, line: bytes, number: int) -> Message:
        """The message for a line of a recording, prefixed with the schema version and a serial number."""
        payload = b'{"schema":%d,"serial":%d,' % (SCHEMA, number) + line[1:].rstrip(b"\n")
        return Message(f"{self.base}trace/{heading(line)}", payload, QOS_TRACE, False)

    def state(self, change: Change) -> Message | None:
        """The state of a Node or a Pod after a change; None for other kinds."""
        if change.resource is NODES:
            topic = f"{self.base}nodes/{change.new.name}/status"
            fields = node_state
        elif change.resource is PODS:
            topic = f"{self.base}pods/{change.new.namespace}/{change.new.name}/status"
            fields = pod_state
        else:
            return None
        if change.verb == "DELETED":
            return Message(topic, b"", QOS_STATE, True)
        return Message(topic, encode_payload(fields(change.object)), QOS_STATE, True)

    def component(self, name: str, host: Host) -> Message:
        """The message that reports whether a process of the cluster is running."""
        process = host.processes[name]
        fields = {"name": name, "host": host.name, "state": process.state.value}
        topic = f"{self.base}components/{UNSAFE.sub('.', name)}/status"
        return Message(topic, encode_payload(fields), QOS_STATE, True)

    def answer(self, id_: str, fields: Fields) -> Message:
        """The result of a command."""
        return Message(
            f"{self.base}answers/{UNSAFE.sub('_', id_)[:64]}", encode_payload({"id": id_, **fields}), 1, False
        )

    def is_command(self, topic: str) -> bool:
        """Whether the topic is a command topic of this cluster."""
        return topic.startswith(f"{self.base}cmd/")

    def command(self, topic: str) -> str:
        """The name of the command in a topic: `fault` for `kubesim/CLUSTER/cmd/fault`."""
        return topic.removeprefix(f"{self.base}cmd/")


def heading(line: bytes) -> str:
    """The subject of a recording's line: the kind of its object, or `step`, `record` …"""
    fields: Fields = json_codec.loads(line)
    if "kind" in fields:
        return str(fields["kind"])
    return next(key for key in fields if key != "t")


def node_state(obj: Fields) -> Fields:
    """The published summary of a Node."""
    spec = obj.get("spec") or {}
    status = obj.get("status") or {}
    ready = condition(obj, "Ready")
    return {
        "name": obj["metadata"]["name"],
        "ready": ready.get("status", "Unknown"),
        "reason": ready.get("reason", ""),
        "since": ready.get("lastTransitionTime", ""),
        "schedulable": not spec.get("unschedulable", False),
        "taints": [f"{taint['key']}:{taint['effect']}" for taint in spec.get("taints") or ()],
        "addresses": [entry["address"] for entry in status.get("addresses") or ()],
    }


def pod_state(obj: Fields) -> Fields:
    """The published summary of a Pod."""
    spec = obj.get("spec") or {}
    status = obj.get("status") or {}
    owner = controller_of(obj)
    containers = status.get("containerStatuses") or ()
    waits = [state.get("reason", "") for each in containers if (state := (each.get("state") or {}).get("waiting"))]
    return {
        "name": obj["metadata"]["name"],
        "namespace": obj["metadata"]["namespace"],
        "phase": status.get("phase", ""),
        "ready": is_ready(obj),
        "node": spec.get("nodeName", ""),
        "ip": status.get("podIP", ""),
        "reason": status.get("reason") or next(iter(waits), ""),
        "trouble": trouble_of(obj),
        "restarts": sum(each.get("restartCount", 0) for each in containers),
        "terminating": "deletionTimestamp" in obj["metadata"],
        "owner": f"{owner['kind']}/{owner['name']}" if owner else "",
    }


def trouble_of(pod: Object) -> str:
    """Why a Pod is not running, from kubectl's STATUS or the scheduler; "" if it is running or starting."""
    status = pod.get("status") or {}
    reasons = [status.get("reason", ""), condition(pod, "PodScheduled").get("reason", "")]
    for each in (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())):
        if field(each, "state.terminated.reason") == "Completed":
            continue
        # A crashing container runs briefly between restarts, so its last state also counts.
        for states in (each.get("state"), None if each.get("ready") else each.get("lastState")):
            reasons += [state.get("reason", "") for state in (states or {}).values()]
    return next((reason for reason in reasons if reason not in ON_ITS_WAY), "")


def encode_payload(fields: Fields) -> bytes:
    """Encodes a payload, including the schema version."""
    return json_codec.dumps({"schema": SCHEMA, **fields})
