"""The verbs for nodes: `taint`, `cordon`, `uncordon` and `drain`.

A drain cordons the node and evicts all its Pods at once. Pods of DaemonSets stay, since they would come back. An
eviction that a PodDisruptionBudget refuses is tried again every five seconds.
Upstream: k8s.io/kubectl/pkg/cmd/taint, k8s.io/kubectl/pkg/drain.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from kubesim.api.durations import go_duration
from kubesim.api.errors import ApiError, NotFoundError, TooManyRequestsError, TransportError, is_namespace_terminating
from kubesim.api.meta import controller_of, field, with_fields
from kubesim.api.resources import DAEMON_SETS, NODES, PODS
from kubesim.api.services import MIRROR_POD, TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.metadata import label_value, qualified_name
from kubesim.api.wire import STRATEGIC_MERGE_PATCH, Options
from kubesim.kubectl.builder import Info, continue_on_error, parsed_selector, resource_for, select
from kubesim.kubectl.earlier_rules import EarlierRule
from kubesim.kubectl.errors import KubectlError, PlainError, aggregate
from kubesim.kubectl.printing import DRY_RUN, Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import annotations_of, is_local_only, names_and_changes, omit_empty
from kubesim.sim import Tasks
from kubesim.sim.clock import parse_timestamp_ns

EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")
RETRY_SECONDS = 5.0
POLL_SECONDS = 1.0
# The Pods that block a drain, by the flag that allows it to continue.
OBSTACLES = {
    "ignore-daemonsets": "DaemonSet-managed Pods",
    "delete-emptydir-data": "Pods with local storage",
    "force": "Pods that declare no controller",
}


async def taint(session: Session) -> None:
    """`key=value:Effect` adds a taint, `key:Effect-` and `key-` remove."""
    command = session.command
    printer = Printer(session, is_typed=True, tells_dry_run=False)
    names, words = names_and_changes(command.arguments, "taint", "=:")
    if not names:
        raise KubectlError("one or more resources must be specified as <resource> <name>")
    if not words:
        raise KubectlError("at least one taint update is required")
    try:
        added = [_taint_in(word, needs_effect=True) for word in words if not word.endswith("-")]
        removed = [_taint_in(word[:-1], needs_effect=False) for word in words if word.endswith("-")]
    except ValueError as error:
        raise command.misused(str(error)) from None
    _check_taints(session, added, removed)
    await _check_is_node_type(session, names[0])
    if len(names) < 2 and not command.switch("all") and not command.flag("selector"):
        raise KubectlError("at least one resource name must be specified since 'all' parameter is not set")
    if command.switch("all") and command.flag("selector"):
        raise KubectlError("setting 'all' parameter with a non empty selector is prohibited")
    is_mixed = command.switch("overwrite") or (added and removed)
    for info in await _nodes(session, names[1:]):
        with continue_on_error(session, info):
            node = await _set_in_spec(session, info, {"taints": _changed_taints(session, info, added, removed) or None})
            printer.print(node, "modified" if is_mixed else "tainted" if added else "untainted")


async def _check_is_node_type(session: Session, word: str) -> None:
    if "/" in word:
        raise PlainError(f'the server doesn\'t have a resource type "{word}"')
    if await resource_for(session, word) != NODES:
        raise KubectlError(f"invalid resource type {word}, only node types are supported")


def _taint_in(text: str, *, needs_effect: bool) -> Object:
    pair, colon, effect = text.partition(":")
    key, _, value = pair.partition("=")
    if colon and ":" not in effect and effect not in EFFECTS:
        raise ValueError(f"invalid taint effect: {effect}, unsupported taint effect")
    if problems := label_value(value) or qualified_name(pair if needs_effect and not colon else key):
        raise ValueError(f"invalid taint spec: {text}, {'; '.join(problems)}")
    if ":" in effect or (needs_effect and not effect):
        raise ValueError(f"invalid taint spec: {text}")
    return omit_empty(key=key, value=value, effect=effect)


def _check_taints(session: Session, added: list[Object], removed: list[Object]) -> None:
    for at, each in enumerate(added):
        if _matches(each, added[:at]):
            shown = f"{{{each['key']} {each.get('value', '')} {each['effect']} <nil>}}"
            raise session.command.misused(f"duplicated taints with the same key and effect: {shown}")
    for pair in (f"{each['key']}={each['value']}" for each in removed if "value" in each and "effect" not in each):
        raise session.command.misused(f"invalid taint spec: {pair}, {'; '.join(qualified_name(pair))}")
    both = ", ".join(f"{each['key']}={each.get('effect', '')}" for each in removed if _matches(each, added))
    if both:
        raise KubectlError(f"can not both modify and remove the following taint(s) in the same command: {both}")


def _matches(wanted: Object, taints: list[Object]) -> list[Object]:
    return [each for each in taints if each["key"] == wanted["key"] and wanted.get("effect") in (None, each["effect"])]


def _changed_taints(session: Session, node: Info, added: list[Object], removed: list[Object]) -> list[Object]:
    present = field(node.object, "spec.taints") or []
    if missing := [
        f"{each['key']}:{each.get('effect', '')}".rstrip(":") for each in removed if not _matches(each, present)
    ]:
        raise KubectlError(aggregate(f'taint "{text}" not found' for text in missing))
    present = [old for old in present if not any(old in _matches(each, present) for each in removed)]
    replaced = [old for each in added for old in _matches(each, present)]
    if replaced and not session.command.switch("overwrite"):
        keys = ",".join(old["key"] for old in replaced)
        raise KubectlError(f"node {node.name} already has {keys} taint(s) with same effect(s) and --overwrite is false")
    kept = [old for old in present if old not in replaced]
    return added + kept


async def _nodes(session: Session, names: Sequence[str]) -> list[Info]:
    infos = await select(session, [name if "/" in name else f"node/{name}" for name in names] or ["nodes"])
    for row in (info.resource for info in infos if info.resource != NODES):
        raise KubectlError(f'expected resource of type node, got "{row.group}/{row.version}, Resource={row.plural}"')
    return infos


async def _set_in_spec(session: Session, node: Info, fields: Object) -> Object:
    if is_local_only(session):
        return with_fields(node.object, fields, "spec")
    return await session.send("patch", *node[:3], {"spec": fields}, patch_type=STRATEGIC_MERGE_PATCH)


async def cordon(session: Session) -> None:
    """`cordon` and `uncordon`."""
    await _cordon(session, session.command.verb.name)


async def _cordon(session: Session, verb: str) -> list[Info]:
    command = session.command
    printer = Printer(session)
    if not command.arguments and not command.flag("selector"):
        raise command.misused(f"USAGE: {command.verb.name} NODE [flags]")
    if command.arguments and command.flag("selector"):
        raise command.misused("cannot specify both a node name and a --selector option")
    nodes = await _nodes(session, command.arguments)
    if session.failures:
        return []
    for node in nodes:
        if bool(field(node.object, "spec.unschedulable")) == (verb == "cordon"):
            printer.print(node.object, f"already {verb}ed")
        else:
            printer.print(await _set_in_spec(session, node, {"unschedulable": verb == "cordon" or None}), f"{verb}ed")
    return nodes


async def drain(session: Session) -> None:
    """Cordons nodes and evicts their Pods. Returns when the Pods are gone."""
    try:
        parsed_selector(session.command.flag("pod-selector"))
    except KubectlError:
        raise KubectlError("--pod-selector=<pod_selector> must be a valid label selector") from None
    pending: dict[str, list[str]] = {}
    for node in await _cordon(session, "cordon"):
        pods, problems = await _leaving(session, node.name)
        if problems := problems or await _evict_all(session, node.name, pods):
            words = f'unable to drain node "{node.name}" due to error: {aggregate(problems)}'
            if session.is_step:
                raise KubectlError(words)
            session.err(f"error: {words}, continuing command...\n")
            pending[node.name] = problems
        else:
            session.say(f"{node.text} drained{DRY_RUN[session.dry_run]}")
    if pending:
        lines = next(iter(pending.values())) if len(pending) == 1 else list(map(aggregate, pending.values()))
        raise PlainError(
            "\n".join(["There are pending nodes to be drained:", *(f" {name}" for name in pending), *lines])
        )


async def _leaving(session: Session, node: str) -> tuple[list[Stored], list[str]]:
    """The Pods to evict, and the errors that block the drain."""
    command = session.command
    options = Options(field_selector=f"spec.nodeName={node}", label_selector=command.flag("pod-selector"))
    leaving = []
    problems = []
    noted: dict[str, list[str]] = {}
    for pod in (await session.client.list(PODS, "", options)).items:
        if MIRROR_POD in annotations_of(pod.object) or _is_overdue(session, pod):
            continue
        flags = _flags_needed(pod.object)
        if session.follows(EarlierRule.DRAIN_CHECKS_LESS):
            flags = [flag for flag in flags if flag != "delete-emptydir-data"]
        elif "ignore-daemonsets" in flags and (owner := controller_of(pod.object)):
            try:
                await session.client.get(DAEMON_SETS, owner["name"], pod.namespace)
            except ApiError as error:
                flags = []  # With --force, a Pod whose DaemonSet no longer exists is evicted.
                if not (isinstance(error, NotFoundError) and command.switch("force")):
                    problems.append(f"cannot delete {error}: {pod.key}")
        missing = [flag for flag in flags if not command.switch(flag)]
        for flag in missing[:1] or [flag for flag in flags if flag != "delete-emptydir-data"]:
            noted.setdefault(flag, []).append(pod.key)
        if "ignore-daemonsets" not in flags:
            leaving.append(pod)
    warnings = []
    for flag, keys in noted.items():
        way, doing = ("ignore", "ignoring") if flag == "ignore-daemonsets" else ("override", "deleting")
        warnings.append(f"{doing} {OBSTACLES[flag]}: {', '.join(keys)}")
        if not command.switch(flag):
            problems.append(f"cannot delete {OBSTACLES[flag]} (use --{flag} to {way}): {', '.join(keys)}")
    if warnings and not problems:
        session.warn("; ".join(warnings))
    return leaving, problems


def _flags_needed(pod: Object) -> list[str]:
    owner = controller_of(pod)
    if field(pod, "status.phase") in TERMINAL_PHASES:
        return []
    if owner is not None and owner["kind"] == "DaemonSet":
        return ["ignore-daemonsets"]
    has_data = any("emptyDir" in volume for volume in pod["spec"].get("volumes", ()))
    return ["delete-emptydir-data"] * has_data + ["force"] * (owner is None)


def _is_overdue(session: Session, pod: Stored) -> bool:
    seconds = int(session.command.flag("skip-wait-for-delete-timeout"))
    due = field(pod.object, "metadata.deletionTimestamp")
    return seconds > 0 and due is not None and session.now_ns() - parse_timestamp_ns(due) > seconds * 10**9


async def _evict_all(session: Session, node: str, pods: list[Stored]) -> list[str]:
    """Evicts the Pods and returns the errors."""
    async with Tasks("drain") as tasks:
        problems = [await leaving for leaving in [tasks.spawn(_evict(session, pod), pod.name) for pod in pods]]
    for error in (problem for problem in problems if isinstance(problem, Exception)):
        raise error
    left = {pod.name: str(problem) for pod, problem in zip(pods, problems, strict=True) if problem}
    if left:
        session.err(f'There are pending pods in node "{node}" when an error occurred: {aggregate(left.values())}\n')
        session.err("".join(f"pod/{name}\n" for name in left))
    return list(left.values())


async def _evict(session: Session, pod: Stored) -> str | Exception:
    """Evicts a Pod and waits until it is gone. Errors, even fatal ones, are returned because a task must not fail."""
    seconds = session.command.seconds("timeout")
    doing = f'evicting pods/"{pod.name}" -n "{pod.namespace}"'
    late = f"global timeout reached: {go_duration(seconds)}"
    try:
        async with asyncio.timeout(seconds or None):
            await _ask_to_leave(session, pod, doing)
            doing = f'waiting for pod "{pod.name}" in namespace "{pod.namespace}" to terminate'
            late = "context deadline exceeded"
            if not session.dry_run:
                await _until_gone(session, pod)
    except NotFoundError:
        return ""
    except TimeoutError:
        if doing.startswith("evicting"):
            session.say(f"evicting pod {pod.key}")  # The real kubectl prints this before it checks the timeout.
        return f"error when {doing}: {late}"
    except ApiError as error:
        return error if session.is_step else f"error when {doing}: {error}"
    except (TransportError, OSError) as error:
        return error
    return ""


async def _ask_to_leave(session: Session, pod: Stored, doing: str) -> None:
    grace = int(session.command.flag("grace-period"))
    options = {"gracePeriodSeconds": grace} if grace >= 0 else {}
    if session.command.switch("disable-eviction") and not is_local_only(session):
        await session.send("delete", PODS, pod.namespace, pod.name, options)
        return
    eviction = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": pod.name, "namespace": pod.namespace},
    }
    while True:
        session.say(f"evicting pod {pod.key}{DRY_RUN[session.dry_run]}")
        try:
            if not is_local_only(session):
                body = eviction | omit_empty(deleteOptions=options)
                await session.send("create", PODS, pod.namespace, pod.name, body, subresource="eviction")
            return
        except TooManyRequestsError as error:
            session.err(f"error when {doing} (will retry after 5s): {error}\n")
            await asyncio.sleep(RETRY_SECONDS)
        except ApiError as error:
            if not is_namespace_terminating(error):
                raise
            if pod.metadata.deletion_timestamp:  # The namespace controller has already deleted the Pod.
                return
            target = f'pod "{pod.name}" from terminating namespace "{pod.namespace}"'
            session.err(f"error when evicting {target} (will retry after 5s): {error}\n")
            await asyncio.sleep(RETRY_SECONDS)
            pod = await session.client.get(PODS, pod.name, pod.namespace)


async def _until_gone(session: Session, pod: Stored) -> None:
    with suppress(NotFoundError):
        while (present := await session.client.get(PODS, pod.name, pod.namespace)).uid == pod.uid:
            if _is_overdue(session, present):
                seconds = session.command.flag("skip-wait-for-delete-timeout")
                session.say(f'pod "{pod.name}" has DeletionTimestamp older than {seconds} seconds, skipping')
                return
            await asyncio.sleep(POLL_SECONDS)
    session.say(f"pod/{pod.name} {'deleted' if session.command.switch('disable-eviction') else 'evicted'}")
