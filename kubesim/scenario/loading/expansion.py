"""Expands the shorthand of a scenario file: parameters, loops, cases, and several faults in one step.

This runs before validation, so the runner, recordings and replays on real clusters see only plain steps. Each generated
step keeps its source YAML node, which gives errors their line number.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

import yaml

from kubesim.kubectl import Manifest
from kubesim.kubectl.command import unknown
from kubesim.scenario.spec.parameters import CASE, PLACEHOLDER, as_text

STEPS_MAX = 10_000
BEGINS_A_LOOP = ("at", "after", "when", "timeout", "say")
AFTER_THE_FAULTS = ("etcd", "packet", "stops")
LOOP = "a loop is `forEach: {NODE: nodes}` or `forEach: {NAME: [a, b]}`, with a list of `steps`"
Placed = tuple[Any, yaml.Node]  # A step and its YAML node.


def expand_scenario(document: Manifest, cases: Collection[str] = (), case: str = "") -> tuple[Manifest, list[str]]:
    """Returns the document with only plain steps, and an error message for each invalid shorthand, which is dropped.

    Of the steps for the `cases` of an experiment, only those for `case` remain.
    """
    spec = document.object.get("spec")
    if not isinstance(spec, dict):
        return document, []
    problems = []
    parameters = spec.get("parameters", {})
    if not isinstance(parameters, dict):
        problems.append(f"{document.locate('spec.parameters')}: spec.parameters: expected a mapping")
        parameters = {}
    spec = substitute_parameters({name: value for name, value in spec.items() if name != "parameters"}, parameters)
    node = document.node
    spec_node = _child(document.node, "spec")
    if isinstance(spec.get("steps"), list) and isinstance(spec_node, yaml.MappingNode):
        listed = _child(spec_node, "steps")
        expansion = Expansion(document.source, _node_names(spec), problems, cases, case)
        placed = list(expansion.steps(spec["steps"], listed))
        spec["steps"] = [step for step, _ in placed]
        steps_node = yaml.SequenceNode(listed.tag, [each for _, each in placed], listed.start_mark)
        node = _with_child(node, "spec", _with_child(spec_node, "steps", steps_node))
    return Manifest(document.object | {"spec": spec}, document.source, node), problems


def substitute_parameters(value: Any, parameters: Mapping[str, Any]) -> Any:
    """Replaces `${NAME}` with the parameter's value. Unknown names are kept, because they may be for a shell."""
    if not parameters:
        return value
    if isinstance(value, list):
        return [substitute_parameters(each, parameters) for each in value]
    if isinstance(value, dict):
        return {
            str(substitute_parameters(key, parameters)): substitute_parameters(each, parameters)
            for key, each in value.items()
        }
    if not isinstance(value, str):
        return value
    if whole := PLACEHOLDER.fullmatch(value):
        return parameters.get(whole[1], value)  # Preserves the type of a number or a list.
    return PLACEHOLDER.sub(lambda found: as_text(parameters.get(found[1], found[0])), value)


class Expansion:
    """Expands the steps of one file, and appends errors to `problems`."""

    def __init__(self, source: str, nodes: list[Any], problems: list[str], cases: Collection[str], case: str) -> None:
        self._cases = list(cases)
        self._case = case
        self._source = source
        self._nodes = nodes
        self._problems = problems
        self._repeated = 0

    def steps(self, steps: list[Any], listed: yaml.Node) -> Iterator[Placed]:
        """The plain steps for a list of steps."""
        for index, step in enumerate(steps):
            node = _child(listed, index)
            if isinstance(step, dict) and CASE in step:
                yield from self._of_case(step, node)
            elif isinstance(step, dict) and "forEach" in step:
                yield from self._loop(step, node)
            elif isinstance(step, dict) and isinstance(step.get("fault"), list) and step["fault"]:
                yield from _one_fault_each(step, node)
            else:
                yield step, node

    def _of_case(self, step: dict[str, Any], node: yaml.Node) -> Iterator[Placed]:
        case = str(step[CASE])
        if case not in self._cases:
            self._complain(node, unknown(f"case {case!r}", case, self._cases), CASE)
        elif case == self._case:
            yield from self.steps([{key: value for key, value in step.items() if key != CASE}], node)

    def _loop(self, loop: dict[str, Any], node: yaml.Node) -> Iterator[Placed]:
        over = loop["forEach"]
        body = loop.get("steps")
        name, values = next(iter(over.items())) if isinstance(over, dict) and len(over) == 1 else ("", None)
        values = self._nodes if values == "nodes" else values
        if not isinstance(values, list) or not isinstance(body, list) or not body:
            self._complain(node, LOOP)
            return
        if others := [key for key in loop if key not in ("forEach", "steps", *BEGINS_A_LOOP)]:
            self._complain(node, f"{others[0]} belongs in one of the loop's steps")
        self._repeated += len(values) * len(body)
        if self._repeated > STEPS_MAX:
            self._complain(node, f"loops may generate at most {STEPS_MAX} steps")
            return
        if begins := {key: loop[key] for key in BEGINS_A_LOOP if key in loop}:
            yield {"say": f"For each of {', '.join(map(str, values))}:"} | begins, node
        for value in values:
            yield from self.steps(substitute_parameters(body, {name: value}), _child(node, "steps"))

    def _complain(self, node: yaml.Node, text: str, field: str = "forEach") -> None:
        self._problems.append(f"{self._source}, line {node.start_mark.line + 1}: {field}: {text}")


def _one_fault_each(step: dict[str, Any], node: yaml.Node) -> Iterator[Placed]:
    """Splits a step into one step per fault. Only the first has a time, so the others follow immediately."""
    for index, fault in enumerate(step["fault"]):
        is_first = index == 0
        is_last = index == len(step["fault"]) - 1
        rest = {key: value for key, value in step.items() if (is_last if key in AFTER_THE_FAULTS else is_first)}
        if "stops" in step and not is_last:
            rest["stops"] = []  # Otherwise it would get automatic stops.
        own = _child(_child(node, "fault"), index)
        yield rest | {"fault": fault}, _with_child(node, "fault", own) if isinstance(node, yaml.MappingNode) else node


def _node_names(spec: dict[str, Any]) -> list[Any]:
    """The node names in a cluster section that has not been validated yet."""
    cluster = spec.get("cluster")
    nodes = cluster.get("nodes", 3) if isinstance(cluster, dict) else 3
    if isinstance(nodes, list):
        return [node.get("name") for node in nodes if isinstance(node, dict)]
    count = min(int(nodes), STEPS_MAX) if str(nodes).isdecimal() else 1
    return [f"node-{number + 1}" for number in range(count)]


def _child(node: yaml.Node, key: str | int) -> yaml.Node:
    """Returns a child node, or the node itself if the child is not in the file, such as a value from `--set`."""
    if isinstance(node, yaml.MappingNode):
        return next((value for name, value in node.value if name.value == key), node)
    children: dict[Any, yaml.Node] = dict(enumerate(node.value)) if isinstance(node, yaml.SequenceNode) else {}
    return children.get(key, node)


def _with_child(node: yaml.MappingNode, key: str, child: yaml.Node) -> yaml.MappingNode:
    pairs = [(name, child if name.value == key else value) for name, value in node.value]
    return yaml.MappingNode(node.tag, pairs, node.start_mark)
