"""A Pod's requests and affinity rules, and the results of a scheduling attempt, in a few words."""

from collections.abc import Sequence

from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.presentation.figures.amounts import CPU, format_amount

FIT = "NodeResourcesFit"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PLUGINS_MAX = 3

# The headings of rejections. NodeResourcesFit's heading is its reason, such as "Insufficient cpu".
CORDONED = "Cordoned"
TAINT = "Untolerated taint"
NODE_AFFINITY = "Node affinity"
AFFINITY = "Pod affinity"
ANTI_AFFINITY = "Pod anti-affinity"
INDEPENDENT_OF_PODS = (NODE_AFFINITY, TAINT, CORDONED)  # These stay true when a Pod leaves.
HEADINGS = {"NodeUnschedulable": CORDONED, "TaintToleration": TAINT, "PodTopologySpread": "Topology spread"}


def classify(rejection: Object) -> tuple[str, str]:
    """Returns the mark and the heading of an entry of an attempt's `rejected`.

    The plugin decides. If it checks several rules, the first reason of its Status identifies the rule.
    """
    plugin: str = rejection["plugin"]
    reason: str = next(iter(rejection["reasons"]), "")
    match plugin, reason:
        case "NodeResourcesFit", "Too many pods":
            return "filter", reason
        case "NodeResourcesFit", _:
            return "resources", reason
        case "NodeAffinity", "node(s) didn't match Pod's node affinity/selector":
            return "node-affinity", NODE_AFFINITY
        case "InterPodAffinity", "node(s) didn't match pod affinity rules":
            return "filter", AFFINITY
        case "InterPodAffinity", _:
            return "anti-affinity", ANTI_AFFINITY
    return "filter", HEADINGS.get(plugin, plugin)


def required_labels(spec: Object) -> tuple[list[str], str]:
    """Returns the keys of the node labels that a Pod tests, and the condition, such as `disk=ssd`."""
    selector = spec.get("nodeSelector") or {}
    required = ((spec.get("affinity") or {}).get("nodeAffinity") or {}).get(REQUIRED) or {}
    keys = list(selector)
    alternatives = []
    for term in required.get("nodeSelectorTerms") or ():
        tests = [*(term.get("matchExpressions") or ()), *(term.get("matchFields") or ())]
        keys += [each["key"] for each in tests]
        alternatives.append(", ".join(map(_format_test, tests)))
    affinity = " or ".join(alternatives)
    if selector and len(alternatives) > 1:
        affinity = f"({affinity})"
    return keys, ", ".join(filter(None, [*map("=".join, selector.items()), affinity]))


def _format_test(test: Object) -> str:
    values: Sequence[str] = test.get("values") or ()
    if test["operator"] == "In" and len(values) == 1:
        return f"{test['key']}={values[0]}"
    return f"{test['key']} {test['operator']} {', '.join(values)}".strip()


def pod_terms(spec: Object, field: str) -> Sequence[Object]:
    """Returns the required terms of `podAffinity` or `podAntiAffinity`."""
    return ((spec.get("affinity") or {}).get(field) or {}).get(REQUIRED) or ()


def describe_needs(letter: str, request: int, resource: str, spec: Object) -> list[str]:
    """Returns one line for a Pod's request, and one for each kind of required affinity."""
    amount = format_amount(request, resource) + ("" if resource == CPU else " of memory")
    nothing = "no CPU" if resource == CPU else "no memory"
    lines = [f"Pod {letter} requests {amount if request else nothing}"]
    labels = required_labels(spec)[1]
    lines += [f"{'Node selector' if spec.get('nodeSelector') else 'Node affinity'}: {labels}"] if labels else []
    for field, words in (("podAntiAffinity", "Anti-affinity: no"), ("podAffinity", "Affinity: needs")):
        for term in pod_terms(spec, field)[:1]:
            domain = term["topologyKey"].rpartition("/")[2].replace("hostname", "node")
            lines.append(f"{words} {label_selector(term.get('labelSelector'))} Pod on the {domain}")
    lines += [f"Priority: {spec['priority']}"] if spec.get("priority") else []
    return lines


def deciding_scores(table: Object) -> tuple[list[str], list[list[int]]]:
    """Returns the plugins whose scores differ between nodes, and their points for each entry of `feasible`."""
    feasible: Sequence[Object] = table.get("feasible", ())
    if not feasible or "weighted" not in feasible[0]:
        return [], [[] for _ in feasible]
    columns = dict(zip(table["plugins"], zip(*(each["weighted"] for each in feasible), strict=True), strict=True))
    names = [name for name, column in columns.items() if len(set(column)) > 1] or [FIT if FIT in columns else ""]
    names.sort(key=lambda name: name != FIT)
    shown = {name: columns.get(name) or [each["total"] for each in feasible] for name in names}
    if len(shown) > PLUGINS_MAX:
        rest = [shown.pop(name) for name in names[PLUGINS_MAX - 1 :]]
        shown["other plugins"] = list(map(sum, zip(*rest, strict=True)))
    return [name or "all plugins" for name in shown], list(map(list, zip(*shown.values(), strict=True)))
