"""The left pane: nodes with their Pods, workloads, Services and the control plane.

The widgets redraw only what has changed, which matters over ssh. Further replicas of a component are not listed.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from textual.content import Content
from textual.widgets import OptionList, Static
from textual.widgets.option_list import Option

from kubesim.cli.inspect.top.signs import SIGNS, joined, plain, sign
from kubesim.phrases import pluralize
from kubesim.presentation.picture.entries import Node, Pod, clock_of, short
from kubesim.presentation.picture.overview import Picture

PROCESSES = ("controller-manager", "scheduler")
NODES_OPEN_MAX = 6  # With more nodes or Pods than this, only the selected node lists its Pods.
PODS_OPEN_MAX = 60
SIGNS_MAX = 20


class Row(NamedTuple):
    """A line of the list. One without a key is a heading."""

    key: str
    text: Content


def rows(picture: Picture, seconds: float, chosen: str) -> Iterator[Row]:
    """The whole list. `chosen` is the key of the object that is shown."""
    is_open = len(picture.nodes) <= NODES_OPEN_MAX and len(picture.pods) <= PODS_OPEN_MAX
    open_node = picture.pods[chosen].node if chosen in picture.pods else chosen
    if queued := picture.on[""]:
        yield heading(f"{pluralize(len(queued), 'Pod')} not scheduled")
        yield from pod_rows(queued)
    yield heading("Nodes")
    width = max((len(short(key)) for key in picture.nodes), default=0)
    for key, node in picture.nodes.items():
        pods = picture.on[key]
        lists_pods = is_open or key == open_node
        clock = clock_of(node, seconds)
        yield Row(key, node_row(f"{short(key):<{width}}", node, pods, clock, lists_pods))
        if lists_pods:
            yield from pod_rows(pods)
    if picture.workloads or picture.services:
        yield heading("Workloads and Services")
    for key, workload in picture.workloads.items():
        ready = workload.ready
        wanted = workload.wanted
        state = "waiting" if ready < wanted else "running"
        yield Row(key, joined(sign(state), f" {key.partition(' ')[0]} {label(key)}  ", quiet(f"{ready} of {wanted}")))
    for key, endpoints in picture.services.items():
        state = "running" if endpoints else "failed"
        count = pluralize(endpoints, "endpoint") if endpoints else "no endpoints"
        if picture.shown[key].get("isExternalName"):
            state = "running"
            count = "ExternalName"
        yield Row(key, joined(sign(state), f" Service {label(key)}  ", quiet(count)))
    yield heading("Control plane")
    for name in PROCESSES:
        is_off = name in picture.whole.off or "control-plane" in picture.whole.off
        yield Row(name, joined(sign("failed" if is_off else "running"), f" {name}  ", quiet("not running" * is_off)))


def node_row(name: str, node: Node, pods: Mapping[str, Pod], clock: str, lists_pods: bool) -> Content:
    """The row for a node: its status in the API, and its pending timer or its requested CPU."""
    used = sum(pod.cpu for pod in pods.values())
    parts = [plain(name, "bold"), plain("  "), sign(node.sign), plain(f" {node.word}")]
    if clock:
        parts.append(plain(f"  {clock}", "$waiting"))
    elif used and node.cpu:
        parts.append(quiet(f"  {min(100, round(100 * used / node.cpu))} % CPU requested"))
    if not lists_pods and pods:
        parts += [plain("  "), *signs([pod.sign for pod in pods.values()])]
    return joined(*parts)


def signs(states: list[str]) -> Iterator[Content]:
    """A symbol for each Pod, or a count per state if there are many."""
    if len(states) <= SIGNS_MAX:
        yield from map(sign, states)
        return
    for state in SIGNS:
        if count := states.count(state):
            yield joined(sign(state), f" {count}  ")


def pod_rows(pods: Mapping[str, Pod]) -> Iterator[Row]:
    """A line for each Pod."""
    for key, pod in pods.items():
        yield Row(key, joined("  ", sign(pod.sign), f" {pod.letter} {label(key)}  ", quiet(pod.word)))


def label(key: str) -> str:
    """An object's name, with its namespace unless that is `default`."""
    return key.partition(" ")[2].removeprefix("default/")


def heading(text: str) -> Row:
    """A row that cannot be selected."""
    return Row("", plain(text, "$quiet"))


def quiet(text: str) -> Content:
    """Dimmed text."""
    return plain(text, "$quiet")


class Text(Static):
    """A text widget that is updated often, and only redraws when its content changes."""

    _shown: Content | None = None

    def show(self, text: Content) -> None:
        """Replaces the text, if it has changed."""
        if self._shown is None or not text.is_same(self._shown):
            self._shown = text
            self.update(text)


class ObjectList(OptionList):
    """A list of rows that the user navigates with ↑ and ↓."""

    _rows: tuple[Row, ...] = ()

    @property
    def key(self) -> str:
        """The key of the object under the cursor."""
        return self._rows[self.highlighted].key if self.highlighted is not None else ""

    def show(self, rows: list[Row]) -> None:
        """Replaces the rows, and keeps the cursor on the same object if possible."""
        old = self._rows
        key = self.key
        place = self.highlighted or 0
        self._rows = tuple(rows)
        if [row.key for row in rows] == [row.key for row in old]:
            for index, (row, before) in enumerate(zip(rows, old, strict=True)):
                if not row.text.is_same(before.text):
                    self.replace_option_prompt_at_index(index, row.text)
            return
        self.set_options(Option(row.text, disabled=not row.key) for row in rows)
        places = [index for index, row in enumerate(rows) if row.key]
        nearest = min(places, key=lambda index: abs(index - place))
        self.highlighted = next((index for index in places if rows[index].key == key), nearest)
