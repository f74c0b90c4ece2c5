"""The client for one extender: an external program that filters and scores nodes for the scheduler.

An extender is called over HTTP with JSON (`urlPrefix: http://…`). kubesim also accepts an in-process Python callable
`(verb, arguments) → response` (`urlPrefix: file.py:function`), which works in virtual time. An extender can reject
nodes after the Filter plugins, give each node a score from 0 to 10, narrow preemption candidates, and bind Pods. If it
fails, the Pod returns to the queue, unless the extender is `ignorable`.

Upstream: pkg/scheduler/extender.go and staging/src/k8s.io/kube-scheduler/extender/v1.
"""

import inspect
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.stored import Stored
from kubesim.scheduler.extenders.config import ExtenderConfig, ExtenderError
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.candidates import Candidate

NAME = "Extender"  # Represents any extender in a Pod's list of rejecting plugins.
SCORE_FACTOR = 10  # Extender scores go up to 10, plugin scores up to 100.
FindNode = Callable[[str], Stored | None]


class FilterResult(msgspec.Struct, frozen=True):
    """The nodes that passed, and the reasons for the others."""

    nodes: list[NodeInfo]
    failed: dict[str, str]
    unresolvable: dict[str, str]


class Extender:
    """One extender. `send` calls a verb with its arguments and returns the response."""

    def __init__(
        self, config: ExtenderConfig, send: Callable[[str, dict[str, Any]], Awaitable[Any]], find_node: FindNode
    ) -> None:
        self.config = config
        self._find_node = find_node
        self.name = config.url_prefix
        self._send = send

    def is_interested(self, pod: PodInfo) -> bool:
        """Whether the Pod uses one of the extender's managed resources. Without any, it handles all Pods."""
        managed = self.config.managed_resources
        if not managed:
            return True
        spec = pod.pod.spec
        named = [
            (container.resources.requests, container.resources.limits)
            for container in (*spec.containers, *spec.init_containers)
            if container.resources
        ]
        return any(name in (part or ()) for parts in named for part in parts for name in managed)

    async def filter(self, pod: PodInfo, nodes: Sequence[NodeInfo]) -> FilterResult:
        """Calls `filterVerb`: the nodes that pass."""
        if not self.config.filter_verb:
            return FilterResult(list(nodes), {}, {})
        response = await self._call(self.config.filter_verb, self._arguments(pod, nodes))
        if error := self._field(response, "error", str, ""):
            raise ExtenderError(error)
        by_name = {node.name: node for node in nodes}
        names = self._field(response, "nodenames", list, None) if self.config.node_cache_capable else None
        if names is None:
            items = self._field(response, "nodes", dict, None)
            names = [self._name_of(node) for node in self._field(items, "items", list, None) or ()]
        for name in names:
            if str(name) not in by_name:
                raise ExtenderError(
                    f'extender "{self.name}" claims a filtered node "{name}" which is not found in the input node list'
                )
        failed, unresolvable = (
            self._string_map(response, field) for field in ("failednodes", "failedandunresolvablenodes")
        )
        return FilterResult([by_name[str(name)] for name in names], failed, unresolvable)

    async def prioritize(self, pod: PodInfo, nodes: Sequence[NodeInfo]) -> dict[str, int]:
        """Calls `prioritizeVerb`: scores by node, scaled and weighted like those of plugins."""
        if not self.config.prioritize_verb:
            return {}
        response = await self._call(self.config.prioritize_verb, self._arguments(pod, nodes))
        if not isinstance(response, list):
            raise self._malformed(self.config.prioritize_verb, "expected a list of hosts with scores")
        scores: dict[str, int] = {}
        for each in response:
            host = self._field(each, "host", str, "")
            score = self._field(each, "score", int, 0)
            scores[host] = scores.get(host, 0) + score * self.config.weight * SCORE_FACTOR
        return scores

    async def preempt(
        self, pod: PodInfo, candidates: Sequence[Candidate], nodes: Mapping[str, NodeInfo]
    ) -> list[Candidate]:
        """Calls `preemptVerb`: the remaining candidate nodes with their victims."""
        victims = {
            candidate.node: {
                "Pods": [
                    {"UID": victim.uid} if self.config.node_cache_capable else victim.stored.object
                    for victim in candidate.victims
                ],
                "NumPDBViolations": candidate.violations,
            }
            for candidate in candidates
        }
        field = "NodeNameToMetaVictims" if self.config.node_cache_capable else "NodeNameToVictims"
        arguments = {"Pod": pod.stored.object, "NodeNameToVictims": None, "NodeNameToMetaVictims": None}
        response = await self._call(self.config.preempt_verb, {**arguments, field: victims})
        chosen: list[Candidate] = []
        for name, meta_victims in (self._field(response, "nodenametometavictims", dict, None) or {}).items():
            node = nodes.get(name)
            if node is None:
                raise ExtenderError(f'nodeinfo not found for node name "{name}"')
            uids = [self._field(each, "uid", str, "") for each in self._field(meta_victims, "pods", list, None) or ()]
            if missing := [uid for uid in uids if uid not in node.pods]:
                raise ExtenderError(
                    f"extender: {self.name} claims to preempt pod (UID: {missing[0]}) on node: {name}, "
                    "but the pod is not found on that node"
                )
            if uids:
                violations = self._field(meta_victims, "numpdbviolations", int, 0)
                chosen.append(Candidate(name, tuple(node.pods[uid] for uid in uids), (), violations))
            elif not self.config.ignorable:
                raise ExtenderError(f'expected at least one victim pod on node "{name}"')
        return chosen

    async def bind(self, pod: PodInfo, node: str) -> None:
        """Calls `bindVerb`."""
        arguments = {"PodName": pod.name, "PodNamespace": pod.namespace, "PodUID": pod.uid, "Node": node}
        response = await self._call(self.config.bind_verb, arguments)
        if error := self._field(response, "error", str, ""):
            raise ExtenderError(error)

    def _arguments(self, pod: PodInfo, nodes: Sequence[NodeInfo]) -> dict[str, Any]:
        arguments: dict[str, Any] = {"Pod": pod.stored.object, "Nodes": None, "NodeNames": None}
        if self.config.node_cache_capable:
            arguments["NodeNames"] = [node.name for node in nodes]
        else:
            known = [self._find_node(node.name) for node in nodes]
            arguments["Nodes"] = {"metadata": {}, "items": [node.object for node in known if node]}
        return arguments

    async def _call(self, verb: str, arguments: dict[str, Any]) -> Any:
        try:
            return await self._send(verb, arguments)
        except ExtenderError:
            raise
        except Exception as error:
            raise ExtenderError(f'extender "{self.name}" failed to {verb}: {error!r}') from error

    def _name_of(self, node: Any) -> str:
        name: str = self._field(self._field(node, "metadata", dict, None), "name", str, "")
        return name

    def _string_map(self, response: Any, field: str) -> dict[str, str]:
        return {str(name): str(why) for name, why in (self._field(response, field, dict, None) or {}).items()}

    def _field(self, response: Any, name: str, kind: type, default: Any) -> Any:
        """Reads a field case-insensitively, as Go's JSON decoder does. `name` is in lowercase."""
        if response is None:
            return default
        if not isinstance(response, dict):
            raise self._malformed("", "expected a JSON object")
        value = next((response[key] for key in response if str(key).lower() == name), None)
        if value is None:
            return default
        if not isinstance(value, kind) or isinstance(value, bool):
            raise self._malformed("", f"{name} is {value!r}")
        return value

    def _malformed(self, verb: str, why: str) -> ExtenderError:
        return ExtenderError(f'extender "{self.name}" returned a malformed response{verb and f" to {verb}"}: {why}')


def make_extender(config: ExtenderConfig, find_node: FindNode) -> Extender:
    """Creates an extender with its transport: HTTP or a Python callable."""
    call = config.call
    if call is None:

        async def post(verb: str, arguments: dict[str, Any]) -> Any:
            # Imported lazily: runs in virtual time do not need aiohttp.
            from kubesim.scheduler.extenders.http import send

            return await send(config, verb, arguments)

        return Extender(config, post, find_node)

    async def call_python(verb: str, arguments: dict[str, Any]) -> Any:
        response = call(verb, json_codec.loads(json_codec.dumps(arguments)))  # A copy, because objects are shared.
        return await response if inspect.isawaitable(response) else response

    return Extender(config, call_python, find_node)
