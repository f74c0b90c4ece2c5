"""Explains why the requests of a draft do not reach a workload, and how to connect it."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.drafts.application import Application
from kubesim.drafts.roles import Role
from kubesim.drafts.wiring import ROUTED, Link, Obstacle, Wiring
from kubesim.phrases import join_names, pluralize
from kubesim.testing.applications.model.workloads import Workload

REASONS = {
    Obstacle.NO_PODS: "The number of replicas is 0 for {callees}.",
    Obstacle.NO_PORT: "No port is declared for {callees}.",
    Obstacle.OTHER_PORT: "{caller} names a port that the Service of {callees} does not have.",
    Obstacle.KNOWN_CALLER: "kubesim knows the program of {caller}, and simulates it without calls to {callees}.",
    Obstacle.DESCRIBED_CALLER: "The behavior that is set for {caller} has no call to {callees}.",
    Obstacle.NO_DEPENDS_ON: "{caller} does not list {callees} in `depends_on`.",
    Obstacle.NO_NETWORK: "{caller} shares no network with {callees}.",
    Obstacle.CYCLE: "A call from {caller} to {callees} would form a cycle.",
    Obstacle.LISTED: "{caller} names {callees} only in a list of hosts, which may be alternatives.",
    Obstacle.SHARED: "{caller} names {callees} only in settings that may be meant for other programs.",
    Obstacle.COPY: "The simulated {caller} does not call {callees}, because one copy of a program is enough.",
}
COMPOSE_FIXES = {
    Obstacle.NO_PORT: "give {callees} `expose: [PORT]`, with the port that the program listens on",
    Obstacle.NO_DEPENDS_ON: "add {callees} to the `depends_on` of {caller}",
    Obstacle.NO_NETWORK: "add {caller} to a network of {callees}",
}
MANIFEST_FIXES = {Obstacle.NO_PORT: "give the Service of {callees} a TCP port"}
# An explicit list of calls overcomes these.
DESCRIBABLE = (
    Obstacle.KNOWN_CALLER, Obstacle.DESCRIBED_CALLER, Obstacle.OTHER_PORT, Obstacle.LISTED, Obstacle.SHARED,
)  # fmt: skip
NO_TOOLS = "A request rarely waits for a tool such as {}, so the draft does not call it."
AGAIN = "Then run this command again with a new directory."


class Bypass(NamedTuple):
    """Users enter at this workload, but the draft's requests go to one behind it."""

    workload: Workload
    failure: str  # What its address gives; "" if it answers.


class Gaps(NamedTuple):
    """The workloads that a request does not reach. Each is in one of the fields after `workloads`."""

    is_compose: bool
    workloads: list[Workload]
    bypass: Bypass | None
    other_paths: dict[Workload, str]  # Only a request to this URL reaches it.
    tools: list[Workload]
    routed: list[Workload]  # Users have a separate route to it.
    blocked: list[Link]  # A reached or bypassed workload refers to it, but there is an obstacle.
    published: list[Workload]  # It is a server with a separate published port.
    indirect: list[Link]  # Only workloads that are not reached refer to it.
    unnamed: list[Workload]


def find_gaps(
    wiring: Wiring,
    reached: Sequence[Workload],
    others: Mapping[Workload, Role],
    other_paths: Mapping[Workload, str],
    bypass: Bypass | None,
) -> Gaps:
    """Sorts the `others` by the first reason why they are not reached."""
    fronts = [bypass.workload] if bypass else []
    left = [each for each in others if each not in fronts]

    def take(applies: Callable[[Workload], object]) -> list[Workload]:
        taken = list(filter(applies, left))
        left[:] = [each for each in left if each not in taken]
        return taken

    links = [each for each in reversed(wiring.links) if each.obstacles]
    obstructed = {each.callee: each for each in links if each.caller in (*reached, *fronts)}
    elsewhere = {each: other_paths[each] for each in take(other_paths.get)}
    tools = take(lambda each: others[each] is Role.TOOL)
    routed = take(lambda each: wiring.exposure.get(each) == ROUTED)
    passed_by = [each for each in links if each.caller in fronts and each.callee == reached[0]]
    blocked = [] if bypass and bypass.failure else passed_by[:1]
    blocked += [obstructed[each] for each in take(obstructed.get)]
    published = take(lambda each: wiring.exposure.get(each) and others[each] is Role.SERVER)
    indirect = [each for each in wiring.links if each.callee in left and each.caller not in reached]
    take(lambda each: any(link.callee == each for link in wiring.links))
    return Gaps(wiring.is_compose, list(others), bypass, elsewhere, tools, routed, blocked, published, indirect, left)


def explain_gaps(gaps: Gaps) -> str:
    """Sentences for the command and for the page; "" if there are no gaps."""
    if not gaps.workloads:
        return ""
    sentences = [f"In this simulation, the requests do not reach {_names(gaps.workloads)}."]
    if gaps.bypass and gaps.bypass.failure:
        sentences.append(f"{gaps.bypass.failure}.")
    elif gaps.bypass and all(each.caller != gaps.bypass.workload for each in gaps.blocked):
        sentences.append(f"kubesim finds no call from {gaps.bypass.workload.name}.")
    sentences += _by_obstacle(gaps.blocked, REASONS)
    sentences += [f"Only requests to {url} reach {each.name}." for each, url in gaps.other_paths.items()]
    if gaps.routed:
        sentences.append(f"Users have a separate route to {_names(gaps.routed)}.")
    if gaps.published:
        sentences.append(f"A separate port is published for {_names(gaps.published)}.")
    if gaps.tools:
        sentences.append(NO_TOOLS.format(_names(gaps.tools, "or")))
    if gaps.unnamed:
        names = _names(gaps.unnamed, "or")
        sentences.append(
            f"No long-running service lists {names} in `depends_on`."
            if gaps.is_compose
            else f"kubesim finds no call to {names} in the variables and arguments."
        )
    if gaps.indirect:
        callers = _names([each.caller for each in gaps.indirect])
        sentences.append(
            f"kubesim finds references to {_names([each.callee for each in gaps.indirect])} only in {callers}."
        )
    return " ".join(sentences)


def explain_omitted_calls(wiring: Wiring) -> list[str]:
    """A sentence for each workload that does not call a further copy of a program."""
    return list(_by_obstacle(wiring.links, {Obstacle.COPY: REASONS[Obstacle.COPY]}))


def advise_on_gaps(gaps: Gaps, application: Application) -> str:
    """How to connect the workloads; "" if there is nothing to do."""
    links = [each for each in gaps.blocked if {Obstacle.CYCLE, Obstacle.COPY}.isdisjoint(each.obstacles)]
    fixes = list(_by_obstacle(links, COMPOSE_FIXES if gaps.is_compose else MANIFEST_FIXES))
    described = [each for each in links if not set(DESCRIBABLE).isdisjoint(each.obstacles)]
    for caller in dict.fromkeys(each.caller for each in described):
        added = (each.address for each in described if each.caller == caller)
        fixes.append(_describing(caller.name, [*application.calls(caller), *added], is_compose=gaps.is_compose))
    if fixes:
        count = len({each.callee for each in links})
        return f"To connect {pluralize(count, 'more tier')}, {', and '.join(fixes)}. {AGAIN}"
    if not (gaps.unnamed or gaps.published or (gaps.bypass and not gaps.bypass.failure)):
        return ""
    fix = _describing("the caller", ["SERVICE:PORT"], is_compose=gaps.is_compose)
    port = "`ports` or `expose`" if gaps.is_compose else "a Service with that port"
    return f"To add a call, {fix}. List all its calls there. A called tier needs {port}. {AGAIN}"


def _describing(name: str, calls: list[str], *, is_compose: bool) -> str:
    behavior = f"{BEHAVIOUR_ANNOTATION}: '{json.dumps({'calls': list(dict.fromkeys(calls))})}'"
    return (
        f"give {name} the label {behavior}"
        if is_compose
        else f"give the Pod template of {name} the annotation {behavior}"
    )


def _by_obstacle(links: Sequence[Link], texts: Mapping[Obstacle, str]) -> Iterator[str]:
    groups: dict[tuple[Obstacle, str], list[Workload]] = {}
    for link in links:
        for obstacle in (each for each in link.obstacles if each in texts):
            caller = link.caller.name if "{caller}" in texts[obstacle] else ""
            groups.setdefault((obstacle, caller), []).append(link.callee)
    for (obstacle, caller), callees in groups.items():
        yield texts[obstacle].format(caller=caller, callees=_names(callees))


def _names(workloads: Sequence[Workload], word: str = "and") -> str:
    return join_names(dict.fromkeys(each.name for each in workloads), word=word, limit=None)
