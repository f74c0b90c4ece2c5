"""What has happened to each existing Pod: when the kubelet read its dependencies, and what it waits for."""

from collections import deque
from functools import cached_property

from kubesim.api.conditions import condition
from kubesim.api.dependency_records import DEPENDENCY_READ
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.figures.dependencies.references import Reference, containers_of, references_of, statuses_of
from kubesim.presentation.figures.dependencies.views import CONFIGURATION, IMAGES, PERMISSIONS, VOLUMES
from kubesim.presentation.picture.entries import is_of_system, reason_of
from kubesim.sim import DecisionRecord, Effect, Record

REQUEST = "api_request"
FAILURES_MAX = 8
RULE_TOPICS = ("kubelet.container", "kubelet.volume", "attach-detach")


class Reads:
    """The attempts to read one image, volume or environment, or to call the API."""

    def __init__(self) -> None:
        self.failed: deque[float] = deque(maxlen=FAILURES_MAX)
        self.recovered: float | None = None  # The first success after those failures.
        self.done: float | None = None  # The latest success.
        self.latest = 0.0
        self.result = ""
        self.fields: Object = {}

    def add(self, seconds: float, result: str, fields: Object) -> None:
        """Adds the start or the end of an attempt."""
        self.latest = seconds
        self.result = result
        self.fields = fields
        if result == "done":
            self.done = seconds
            self.recovered = seconds if self.recovered is None else self.recovered
        elif result == "failed":
            if self.recovered is not None:
                self.failed.clear()
            self.recovered = None
            self.failed.append(seconds)


class PodHistory:
    """One Pod."""

    def __init__(self, key: str, pod: Object) -> None:
        self.key = key
        self.object = pod
        self.uid: str = pod["metadata"].get("uid", "")
        self.reads: dict[tuple[str, str], Reads] = {}  # By what is read, and its name.
        self.first_seen: dict[str, float] = {}  # When the status first had each container's current run.
        self.run_images: dict[str, str] = {}  # The image in the spec at that time.
        self._runs: dict[str, str] = {}
        self.waits: dict[tuple[str, str], DecisionRecord] = {}  # By the topic of the rule, and the part.
        self._blocked_by: str | None = None  # It is cached, because each state asks every Pod.

    def update(self, pod: Object, seconds: float) -> None:
        """Processes a new version of the Pod."""
        self.object = pod
        self._blocked_by = None
        for name, status in statuses_of(pod).items():
            if (run := status.get("containerID")) and run != self._runs.get(name):
                self._runs[name] = run
                self.first_seen[name] = seconds
                images = {each["name"]: each.get("image", "") for each in containers_of(pod)}
                self.run_images[name] = images.get(name, "")

    def add_decision(self, decision: DecisionRecord) -> None:
        """Begins or ends a wait."""
        self._blocked_by = None
        self.waits.pop(decision.slot[1:], None)
        if decision.rule.effect in (Effect.WAITS, Effect.REFUSES):
            self.waits[decision.slot[1:]] = decision

    def add_read(self, seconds: float, result: str, fields: Object) -> None:
        """Processes the record of a read or a request."""
        self._blocked_by = None
        reads = self.reads.setdefault((fields.get("what", REQUEST), fields.get("part", "")), Reads())
        reads.add(seconds, result, fields)

    @property
    def blocked_by(self) -> str:
        """The topic of what it cannot get; "" if it has everything."""
        if self._blocked_by is None:
            self._blocked_by = self._find_blocked_topic()
        return self._blocked_by

    @cached_property
    def references(self) -> list[Reference]:
        """The objects that it names. These fields of a Pod are immutable."""
        return list(references_of(self.object))

    @property
    def requests(self) -> Reads | None:
        """Its requests to the API server."""
        return self.reads.get((REQUEST, ""))

    def has_topic(self, topic: str) -> bool:
        """Whether it has something to draw in a topic."""
        return topic == IMAGES or topic in self._topics or (topic == PERMISSIONS and self.requests is not None)

    def needs(self, topic: str) -> list[Reference]:
        """Returns its references of one topic."""
        return [each for each in self.references if each.topic == topic]

    def topic_of(self, what: str, part: str) -> str:
        """Returns the topic of a read; "" for a volume that the figure does not draw."""
        if what == "volume":
            return next((each.topic for each in self.references if each.volume == part), "")
        return {"image": IMAGES, "environment": CONFIGURATION, REQUEST: PERMISSIONS}[what]

    @cached_property
    def _topics(self) -> set[str]:
        return {each.topic for each in self.references}

    def _find_blocked_topic(self) -> str:
        for (rule_topic, part), wait in self.waits.items():
            if rule_topic == "kubelet.volume":
                return self.topic_of("volume", part)
            if wait.rule.id == "kubelet.container.missing-config":
                return CONFIGURATION
            if wait.rule.id == "kubelet.container.invalid-config":
                return ""
            if "image" in wait.values and wait.rule.id != "kubelet.container.pulling":
                return IMAGES
        if self.requests and self.requests.result == "failed":
            return PERMISSIONS
        if "volume" in condition(self.object, "PodScheduled").get("message", "").lower():
            return VOLUMES
        reason = reason_of(self.object.get("status") or {})
        if reason == "CreateContainerConfigError" and self.needs(CONFIGURATION):
            return CONFIGURATION
        return IMAGES if "Image" in reason else ""


class PodHistories:
    """The Pods outside the system namespaces, oldest first."""

    def __init__(self) -> None:
        self.by_key: dict[str, PodHistory] = {}
        self.by_uid: dict[str, PodHistory] = {}
        self.latest_result = ""  # Of the latest read of any Pod.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Write) and source.change.kind == "Pod":
            self._store(source, moment.seconds)
        elif isinstance(source, DecisionRecord) and source.rule.topic in RULE_TOPICS:
            if (pod := self.by_key.get(source.subject)) and source.uid in ("", pod.uid):
                pod.add_decision(source)
        elif isinstance(source, Record) and (pod := self.subject_of(source)):
            fields = source.fields
            result = fields.get("result", "failed" if fields.get("refused_at") == "authorization" else "done")
            pod.add_read(moment.seconds, result, fields)
            self.latest_result = result

    def subject_of(self, record: Record) -> PodHistory | None:
        """Returns the Pod for which the kubelet has read something, or whose token a request has."""
        if record.event == DEPENDENCY_READ:
            return self.by_uid.get(record.fields["uid"])
        if record.event == REQUEST and (name := record.fields.get("from_pod")):
            namespace = record.fields["user"].rpartition(":")[0].rpartition(":")[2]
            return self.by_key.get(f"Pod {namespace}/{name}")
        return None

    def _store(self, write: Write, seconds: float) -> None:
        key = key_of(write)
        obj = write.change.object
        is_deleted = write.change.verb == DELETED
        known = self.by_key.get(key)
        if known and not is_deleted and known.uid == obj["metadata"].get("uid", ""):
            known.update(obj, seconds)
            return
        if known:
            del self.by_key[key]
            self.by_uid.pop(known.uid, None)
        if not is_deleted and not is_of_system(key):
            pod = self.by_key[key] = PodHistory(key, obj)
            self.by_uid[pod.uid] = pod
            pod.update(obj, seconds)
