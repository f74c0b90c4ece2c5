"""`kubectl top`: the CPU and memory usage of nodes and Pods, as last measured by metrics-server.

Upstream: k8s.io/kubectl/pkg/cmd/top and pkg/metricsutil.
"""

from collections.abc import Iterable
from typing import NamedTuple
from urllib.parse import urlencode

from kubesim.api.durations import go_duration
from kubesim.api.go_text import go_quote
from kubesim.api.quantity import NANO, milli, parse, value
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import path_segment
from kubesim.kubectl.builder import discover, selectors
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import Columns
from kubesim.kubectl.session import Session
from kubesim.sim.clock import parse_timestamp

METRICS = "metrics.k8s.io"
METRICS_VERSIONS = ("v1", "v1beta1")
METRICS_DELAY_SECONDS = 120
CPU = "CPU(cores)"
MEMORY = "MEMORY(bytes)"


class Usage(NamedTuple):
    """Usage in nanocores and bytes. The field names are the values of --sort-by."""

    cpu: int
    memory: int

    @property
    def milli_cores(self) -> int:
        """The CPU usage in millicores, rounded up so that any usage shows as at least 1m."""
        return -(-self.cpu * 1000 // NANO)

    def cells(self) -> list[str]:
        """`3m`, `12Mi`"""
        return [f"{self.milli_cores}m", f"{self.memory >> 20}Mi"]


def usage_of(measured: Iterable[Object]) -> Usage:
    """The sum over nodes, Pods or containers."""
    parts = [part["usage"] for each in measured for part in each.get("containers", [each])]
    return Usage(
        sum(parse(part.get("cpu", 0)).nano for part in parts), sum(value(part.get("memory", 0)) for part in parts)
    )


async def nodes(session: Session) -> None:
    """Prints the usage of nodes and its share of their allocatable resources; `<unknown>` without metrics."""
    command = session.command
    measured = await _measured(session, "nodes", "--selector")
    if not measured:
        raise KubectlError("metrics not available yet")
    whole = "capacity" if command.switch("show-capacity") else "allocatable"
    known = (await session.client.list(NODES, "", selectors(session))).items
    room = {node.name: node.object["status"].get(whole, {}) for node in known if _names(session) in ([], [node.name])}
    rows = [["NAME", CPU, "CPU(%)", MEMORY, "MEMORY(%)"]]
    for each in measured:
        used = usage_of([each])
        has = room.pop(each["metadata"]["name"], {})
        shares = (used.milli_cores, milli(has.get("cpu", 0))), (used.memory, value(has.get("memory", 0)))
        cpu, memory = (f"{int(part / all_of * 100) if all_of else 0}%" for part, all_of in shares)
        rows.append([each["metadata"]["name"], used.cells()[0], cpu, used.cells()[1], memory])
    _print(session, rows + [[name, *["<unknown>"] * 4] for name in room])


async def pods(session: Session) -> None:
    """Prints the usage of Pods, or with --containers of each of their containers."""
    command = session.command
    everywhere = command.switch("all-namespaces")
    apart = command.switch("containers")
    measured = await _measured(session, "pods" if everywhere else f"namespaces/{session.namespace}/pods", "selector")
    if not measured:
        await _verify_empty_metrics(session)
        session.err("No resources found\n" if everywhere else f"No resources found in {session.namespace} namespace.\n")
        return
    rows = [[*["NAMESPACE"] * everywhere, *["POD"] * apart, "NAME", CPU, MEMORY]]
    for pod in measured:
        names = [*[pod["metadata"]["namespace"]] * everywhere, pod["metadata"]["name"]]
        for part in _sorted(session, pod["containers"]) if apart else [pod]:
            rows.append([*names, *[part.get("name", "")] * apart, *usage_of([part]).cells()])  # noqa: PERF401
    if command.switch("sum"):
        blank = [""] * (len(rows[0]) - 2)
        rows += [[*blank, "________", "________"], [*blank, *usage_of(measured).cells()]]
    _print(session, rows)


async def _verify_empty_metrics(session: Session) -> None:
    """Raises an error if there are Pods, although there are no metrics."""
    found = (await session.client.list(PODS, session.namespace, selectors(session))).items
    for pod in found:
        age = session.now_ns() / NANO - parse_timestamp(pod.object["metadata"]["creationTimestamp"])
        if age > METRICS_DELAY_SECONDS:
            raise KubectlError(f"Metrics not available for pod {pod.namespace}/{pod.name}, age: {go_duration(age)}")
    if found:
        raise KubectlError("metrics not available yet")


async def _measured(session: Session, path: str, selector_word: str) -> list[Object]:
    command = session.command
    names = _names(session)
    if names[1:]:
        raise command.misused(f"{command.verb.path[-1]} [NAME | -l label]")
    if command.flag("sort-by") not in ("", *Usage._fields):
        raise KubectlError("--sort-by accepts only cpu or memory")
    if names and (command.flag("selector") or command.flag("field-selector")):
        raise KubectlError(f"only one of NAME or {selector_word} can be provided")
    served = (row.version for row in await discover(session) if row.group == METRICS)
    version = next((each for each in served if each in METRICS_VERSIONS), None)
    if version is None:
        raise KubectlError("Metrics API not available")
    if names and (problems := path_segment(names[0])):
        raise KubectlError(f"invalid resource name {go_quote(names[0])}: [{' '.join(problems)}]")
    if names and path == "pods":
        raise KubectlError("an empty namespace may not be set when a resource name is provided")
    query = urlencode({"labelSelector": command.flag("selector")})
    page = await session.page(f"/apis/{METRICS}/{version}/{'/'.join((path, *names))}?{query}")
    measured = [page] if names else page["items"]
    if measured and command.flag("field-selector"):
        measured = await _filter_pod_metrics_by_field_selector(session, measured)
    session.objects += _sorted(session, measured)
    return session.objects


async def _filter_pod_metrics_by_field_selector(session: Session, measured: list[Object]) -> list[Object]:
    """Applies the selector to the Pods, because their metrics lack fields such as `spec.nodeName`."""
    namespace = "" if session.command.switch("all-namespaces") else session.namespace
    selected = {pod.key for pod in (await session.client.list(PODS, namespace, selectors(session))).items}
    return [each for each in measured if f"{each['metadata']['namespace']}/{each['metadata']['name']}" in selected]


def _names(session: Session) -> list[str]:
    """An empty name, such as an unset "$POD", is the same as no name."""
    return [name for name in session.command.arguments if name]


def _sorted(session: Session, measured: list[Object]) -> list[Object]:
    if by := session.command.flag("sort-by"):
        return sorted(
            measured, key=lambda each: -usage_of([each]).milli_cores if by == "cpu" else -usage_of([each]).memory
        )
    return sorted(measured, key=lambda each: [each.get("metadata", each).get(key) for key in ("namespace", "name")])


def _print(session: Session, rows: list[list[str]]) -> None:
    session.out(Columns().text([[*row, ""] for row in rows[session.command.switch("no-headers") :]]))
