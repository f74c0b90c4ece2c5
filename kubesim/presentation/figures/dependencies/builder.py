"""Observes a run, and assembles the state, the messages and the text alternative of the figure."""

from collections.abc import Iterator, Sequence
from typing import Any, override

from kubesim.api.dependency_records import DEPENDENCY_READ, REFERENCED_OBJECTS, REGISTRY_STATE, VOLUME_FILES
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.dependencies import selection
from kubesim.presentation.figures.dependencies.configuration import draw_configuration, read_messages
from kubesim.presentation.figures.dependencies.diagram import Diagram
from kubesim.presentation.figures.dependencies.images import Images
from kubesim.presentation.figures.dependencies.layout import with_places
from kubesim.presentation.figures.dependencies.objects import ReferencedObjects
from kubesim.presentation.figures.dependencies.permissions import (
    API_SERVER,
    BEFORE_AUTHORIZATION,
    draw_permissions,
    request_messages,
)
from kubesim.presentation.figures.dependencies.pod_history import REQUEST, PodHistories, PodHistory
from kubesim.presentation.figures.dependencies.views import (
    CONFIGURATION,
    IMAGES,
    PERMISSIONS,
    TOPICS,
    VOLUMES,
    Attempts,
    Dependencies,
    Item,
    Tab,
)
from kubesim.presentation.figures.dependencies.volumes import draw_volumes, identities_of, volume_of
from kubesim.presentation.figures.figure import Figure, Focus, Frame, Message
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.figures.timers import timer_of
from kubesim.presentation.picture.entries import counts, short
from kubesim.sim import Record

ATTEMPT_TITLES = {"image": "Pulls for", "volume": "Mounts for", "environment": "Attempts for", REQUEST: "Requests of"}
RECOVERY_SECONDS = 20  # The attempts stay this long after they have succeeded.


class DependenciesFigure(Figure):
    """Pods on their nodes, with lines to their images, configuration, volumes or permissions."""

    name = "dependencies"
    events = (DEPENDENCY_READ, REFERENCED_OBJECTS, REGISTRY_STATE, VOLUME_FILES, REQUEST)
    marks = (
        "registry", "limit", "copies", "files", "attachment", "attempts", "names", *BEFORE_AUTHORIZATION, API_SERVER,
        "binding",
    )  # fmt: skip
    panels = TOPICS

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._objects = ReferencedObjects(cluster)
        self._pods = PodHistories()
        self._images = Images()

    @override
    def observe(self, moment: Moment) -> None:
        self._objects.observe(moment)
        self._pods.observe(moment)
        source = moment.source
        if not isinstance(source, Record):
            return
        if source.event == REGISTRY_STATE:
            self._images.update(moment.seconds, source.fields)
        elif source.event == VOLUME_FILES and (pod := self._pods.by_uid.get(source.fields["uid"])):
            for use in pod.needs(VOLUMES):
                self._objects.files[volume_of(self.cluster, use.target)] = source.fields["files"].get(use.volume, [])

    @override
    def is_routine(self, moment: Moment) -> bool:
        return isinstance(moment.source, Record) and moment.source.event == REGISTRY_STATE

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        if not isinstance(source, Record) or (pod := self._pods.subject_of(source)) is None:
            return ()
        fields = source.fields
        topic, diagram = self._select(focus)
        if pod not in diagram.pods or topic != pod.topic_of(fields.get("what", REQUEST), fields.get("part", "")):
            return ()
        if topic == PERMISSIONS:
            return request_messages(pod, fields, focus)
        return [self._images.message(pod, fields)] if topic == IMAGES else list(read_messages(pod, fields))

    @override
    def state_before_messages(self, focus: Focus) -> Dependencies | None:
        # A request for an image needs the line that its pull adds.
        return self.state(focus) if self._pods.latest_result == "started" else None

    @override
    def state(self, focus: Focus) -> Dependencies:
        topic, diagram = self._select(focus)
        waits = (wait.values for pod in diagram.pods for wait in pod.waits.values())
        important = [f"Node {values['attached_to']}" for values in waits if "attached_to" in values]
        important += [key for key in diagram.named if kind_of(key) == "Node"]
        diagram.add_nodes(1 if topic == PERMISSIONS else selection.NODES_MAX, list(filter(self.cluster.get, important)))
        painters = {
            IMAGES: self._images.draw,
            CONFIGURATION: draw_configuration,
            VOLUMES: draw_volumes,
            PERMISSIONS: draw_permissions,
        }
        painters[topic](diagram)
        stateful_set = next((key for key in diagram.named if kind_of(key) == "StatefulSet"), "")
        hides_attempts = focus.mark in BEFORE_AUTHORIZATION or (focus.is_asking and focus.mark != "attempts")
        state = Dependencies(
            topic,
            list(diagram.items.values()),
            list(diagram.links.values()),
            {},
            ", ".join(diagram.hidden),
            None if hides_attempts else self._attempts(diagram.pods, topic),
            stateful_set,
            list(identities_of(diagram, stateful_set)),
            tabs=self._tabs(topic) if focus.is_live else (),
        )
        return with_places([state])[0]

    @override
    def closing_frames(self, focus: Focus) -> Iterator[Frame]:
        """Sends the refusal that earlier stops at the same moment have left out."""
        for pod in self._select(focus)[1].pods if focus.mark == API_SERVER else ():
            if pod.requests and self.cluster.now in pod.requests.failed:
                yield Frame(self.cluster.now, self.state(focus), request_messages(pod, pod.requests.fields, focus)[1:])

    @override
    def with_common_layout(self, states: Sequence[Dependencies]) -> Sequence[Dependencies]:
        return with_places(states)

    def _shown(self, focus: Focus) -> list[str]:
        return [key for each in filter(is_target, focus.shown) for key in find_target(each, self.cluster.keys())]

    def _select(self, focus: Focus) -> tuple[str, Diagram]:
        pods = list(self._pods.by_key.values())
        named = [*focus.objects, *self._shown(focus)]
        subjects = selection.related(self.cluster, pods, focus.objects) or selection.related(self.cluster, pods, named)
        topic = next((each for each in focus.shown if each in TOPICS), "")
        topic = topic or selection.choose_topic(subjects or pods, named)
        candidates = [pod for pod in pods if pod.has_topic(topic)] or subjects
        if topic == PERMISSIONS and subjects and set(subjects).isdisjoint(candidates):
            candidates = subjects  # They use the default ServiceAccount.
        chosen = selection.choose_pods(candidates, subjects, topic)
        diagram = Diagram(self.cluster, self._objects, focus, chosen, named)
        diagram.count_hidden(len(pods) - len(chosen), "Pod")
        return topic, diagram

    def _tabs(self, current: str) -> list[Tab]:
        pods = self._pods.by_key.values()
        broken = {pod.blocked_by for pod in pods}
        used = [each for each in TOPICS if each == current or any(pod.has_topic(each) for pod in pods)]
        return [Tab(topic, topic in broken) for topic in used] if len(used) > 1 else []

    def _attempts(self, pods: Sequence[PodHistory], topic: str) -> Attempts | None:
        """Returns the attempts for the first Pod that still fails, or else for one that has just recovered."""
        from kubesim.kubelet.pod_syncer import ERROR_RETRY_NS

        found = []
        for pod in pods:
            for (what, part), reads in pod.reads.items():
                if not reads.failed or pod.topic_of(what, part) != topic:
                    continue
                title = f"{ATTEMPT_TITLES[what]} Pod {self.cluster.letter_of(pod.key)}"
                if reads.recovered is not None:
                    if self.cluster.now - reads.recovered <= RECOVERY_SECONDS:
                        found.append(Attempts(title, list(reads.failed), reads.recovered))
                elif what == "image" and not any(wait.values.get("image") == part for wait in pod.waits.values()):
                    continue  # The Pod has another image by now.
                elif what == "environment":
                    return Attempts(title, list(reads.failed), due=reads.failed[-1] + ERROR_RETRY_NS / 1e9)
                else:
                    timer = timer_of(self.cluster, pod.key)
                    is_retry = timer is not None and timer.label.startswith("next")
                    return Attempts(title, list(reads.failed), due=timer.due if timer and is_retry else None)
        return found[0] if found else None

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark:
            return (focus.mark,)
        state = self.state(focus)
        keys = [item.key for item in state.items]
        # A missing object is named without its namespace.
        drawn = [key for key in keys if key in focus.objects or f"{kind_of(key)} {short(key)}" in focus.objects]
        owned = [key for key in keys if self.cluster.workload_of(key) in focus.objects]
        ready = [item.key for item in state.items if item.key in owned and item.pod and item.pod.state == "ready"]
        return drawn or ready or owned or keys[-1:]

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        cluster = self.cluster
        values: dict[str, Any] = {}
        if obj := cluster.get(workload := cluster.main_workload([*self._shown(focus), *focus.objects])):
            values["ready"] = sum(cluster.pod_state(key) == "ready" for key in cluster.pods_of(workload))
            values["replicas"] = counts(kind_of(workload), obj)[1]
        for pod in filter(None, map(self._pods.by_key.get, focus.objects[-1:])):
            values["node"] = short(node_of(pod.object))
            if timer := timer_of(cluster, pod.key):
                values["timer"] = timer.due - timer.began
        return values

    @override
    def describe(self, state: Dependencies, focus: Focus) -> str:
        names = {item.key: _name_of(item) for item in state.items}
        sentences = []
        for item in state.items:
            facts = [item.note, *(each.text for each in item.entries if not each.is_missing and not item.pod)]
            if item.shape != "node" and item.presence not in ("present", "example"):
                facts.append(item.presence)
            sentences.append(f"{names[item.key]}: {', '.join(filter(None, facts))}".removesuffix(": "))
        for link in state.links:
            reason = f" ({link.reason})" if link.reason else ""
            sentences.append(f"From {names[link.start]} to {names[link.end]}: {link.state}{reason}")
        if state.attempts:
            sentences.append(f"{state.attempts.title}: {len(state.attempts.failed)} failed")
        if state.hidden:
            sentences.append(f"Not shown: {state.hidden}")
        return " ".join(f"{each}." for each in sentences) or "The cluster has no nodes."


def _name_of(item: Item) -> str:
    name = f"Pod {item.pod.letter}" if item.pod else f"{item.title} {item.name}".strip()
    if item.shape == "plug":
        name = "Attachment"
    return f"{name} on {short(item.row)}" if " Node " in item.row else name
