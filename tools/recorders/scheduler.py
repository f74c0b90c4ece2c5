"""Records the decisions of kube-scheduler for the random clusters. Its log has the scores.

Only the API server runs beside it. If the node of the earlier recording is among the best, the Pod is moved there, so
that the next step has the same input as before.
"""

import re
import time
from contextlib import closing
from typing import TextIO

from msgspec.structs import replace

from kubesim.api.meta import with_fields
from kubesim.api.resources import BY_KIND
from kubesim.api.stored import Object
from kubesim_fidelity.api.recording import RecordedRequest
from kubesim_fidelity.scheduler.recordings import Expected, Recording, Step, read_recordings
from kubesim_fidelity.scheduler.world import NAMESPACE_LABELS, PRIORITY_CLASSES
from tools.real_control_plane import real_control_plane
from tools.recorders.golden import GOLDEN, write_lines
from tools.recorders.requests import Connection

RECORDING = GOLDEN / "scheduler" / "recordings.jsonl.gz"
API_FLAGS = ("--disable-admission-plugins=ServiceAccount,TaintNodesByCondition",)
SCHEDULER_FLAGS = ("--kube-api-qps=-1", "-v=2", "--vmodule=schedule_one=10,eventhandlers=4")
PLUGIN_SCORE = re.compile(r'"Plugin scored node for pod".* plugin="([^"]+)" node="([^"]+)" score=(-?\d+)')
TOTAL_SCORE = re.compile(r'"Calculated node\'s final score for pod".* node="([^"]+)" score=(-?\d+)')
PREEMPTS = "found a potential placement"
POLL_SECONDS = 0.005
WAIT_SECONDS_MAX = 120


def record() -> None:
    """The scheduling decisions in the random clusters."""
    recordings = read_recordings(RECORDING)
    with (
        real_control_plane(*SCHEDULER_FLAGS, components=("kube-scheduler",), api_flags=API_FLAGS) as plane,
        closing(Connection(plane)) as server,
        plane.log.open(encoding="utf-8") as log,
    ):
        cluster = Cluster(server, log)
        recorded = []
        for recording in recordings:
            recorded.append(cluster.play(recording))
            print(f"{len(recorded)}/{len(recordings)}", end="\r", flush=True)
    write_lines(RECORDING, recorded)


class Cluster:
    """Creates the objects of one recording after another. `log` is the scheduler's."""

    def __init__(self, server: Connection, log: TextIO) -> None:
        self._server = server
        self._log = log
        self._unread = ""
        self._objects: dict[str, Object] = {}  # By path.
        for name, labels in NAMESPACE_LABELS.items():
            if name != "default":
                server.call("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
        for name, (value, policy) in PRIORITY_CLASSES.items():
            body = {"metadata": {"name": name}, "value": value, "preemptionPolicy": policy}
            server.call("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", body)

    def play(self, recording: Recording) -> Recording:
        """Returns the recording with the scheduler's decisions, and leaves the cluster empty."""
        for obj in sorted(recording.objects, key=lambda each: each["kind"] in ("Node", "Pod")):
            self._create(obj)
        self._wait_for_caches()
        steps = tuple(Step(step.pod, self._place(step)) for step in recording.steps)
        for path in reversed(list(self._objects)):
            self._delete(path)
        return replace(recording, steps=steps)

    def _wait_for_caches(self) -> None:
        """A Pod's own event follows those of the other Pods, but Nodes have a separate watch."""
        path = next(path for path, obj in self._objects.items() if obj["kind"] == "Node")
        self._unread = ""
        self._log.read()
        self._server.call("PATCH", path, {"metadata": {"annotations": {"recorded": "true"}}})
        self._read_until('"Update event for node"')

    def _place(self, step: Step) -> Expected:
        pod = f'pod="{step.pod["metadata"]["namespace"]}/{step.pod["metadata"]["name"]}"'
        bound = f'"Successfully bound pod to node" {pod}'
        path = self._create(step.pod)
        text = self._read_until(bound, f'"Unable to schedule pod; no fit; waiting" {pod}')
        if bound in text:
            return self._keep(step, path, text, Expected())
        message = self._first_message(path)
        if PREEMPTS not in message:
            self._delete(path)
            self._read_until(f'"Delete event for unscheduled pod" {pod}')
            return Expected(message=message)
        text = self._read_until(bound)
        return self._keep(step, path, text, Expected(message=message, victims=self._victims()))

    def _keep(self, step: Step, path: str, text: str, expected: Expected) -> Expected:
        """Adds the scores and the node of a bound Pod."""
        scores: dict[str, dict[str, int]] = {}
        for plugin, name, score in PLUGIN_SCORE.findall(text):
            scores.setdefault(plugin, {}).setdefault(name, int(score))
        totals = {name: int(score) for name, score in TOTAL_SCORE.findall(text)}
        node = self._server.call("GET", path)["spec"]["nodeName"]
        earlier = step.expect.node or ""
        if earlier != node and totals.get(earlier) == totals.get(node, -1):
            node = earlier
            self._delete(path)
            self._create(with_fields(step.pod, {"nodeName": node}, "spec"))
        return replace(expected, node=node, scores=scores, totals=totals)

    def _first_message(self, path: str) -> str:
        """The scheduler sends the Event after it has logged the failure."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        events = f"{path.rpartition('/pods/')[0]}/events?fieldSelector=reason=FailedScheduling,involvedObject.uid="
        while not (items := self._server.call("GET", events + self._objects[path]["metadata"]["uid"])["items"]):
            _pause_until(deadline, f"the event of {path}")
        return str(min(items, key=lambda event: event["eventTime"])["message"])

    def _victims(self) -> tuple[str, ...]:
        pods = {path: obj["metadata"] for path, obj in self._objects.items() if obj["kind"] == "Pod"}
        gone = [path for path in pods if self._server.send(RecordedRequest("GET", path)).code == 404]
        for path in gone:
            del self._objects[path]
        return tuple(sorted(f"{pods[path]['namespace']}/{pods[path]['name']}" for path in gone))

    def _create(self, obj: Object) -> str:
        """Creates an object with its status, and returns its path."""
        resource = BY_KIND[obj["apiVersion"], obj["kind"]]
        root = f"/apis/{obj['apiVersion']}" if resource.group else "/api/v1"
        namespace = f"/namespaces/{obj['metadata']['namespace']}" if resource.namespaced else ""
        collection = f"{root}{namespace}/{resource.plural}"
        path = f"{collection}/{obj['metadata']['name']}"
        if obj["kind"] == "Pod":  # No kubelet confirms the deletion of a victim.
            obj = with_fields(obj, {"terminationGracePeriodSeconds": 0}, "spec")
        self._objects[path] = self._server.call("POST", collection, obj) | {"kind": obj["kind"]}
        if obj.get("status") and obj["kind"] != "Node":
            self._server.call("PATCH", f"{path}/status", {"status": obj["status"]})
        return path

    def _delete(self, path: str) -> None:
        self._server.call("DELETE", path)
        del self._objects[path]

    def _read_until(self, *texts: str) -> str:
        """Returns the log up to the first of these texts."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while not (found := re.search("|".join(map(re.escape, texts)), self._unread)):
            _pause_until(deadline, f"the log line {texts[0]}")
            self._unread += self._log.read()
        read = self._unread[: found.end()]
        self._unread = self._unread[found.end() :]
        return read


def _pause_until(deadline: float, what: str) -> None:
    if time.monotonic() > deadline:
        raise SystemExit(f"{what} has not appeared")
    time.sleep(POLL_SECONDS)
