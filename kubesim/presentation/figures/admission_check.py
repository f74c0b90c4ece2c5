"""The card of the request figure that shows which requests a policy, a webhook or a Pod Security level checks."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.api.selectors import label_selector
from kubesim.api.services import selector_of
from kubesim.api.stored import Object
from kubesim.apiserver.admission.matching import ANY, is_resource
from kubesim.apiserver.request_progress import Stage
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of, kind_of
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.picture.entries import short
from kubesim.presentation.picture.request_stages import READS, Fields

LANES_MAX = 2
PODS_MAX = 3
ENFORCE_LABEL = "pod-security.kubernetes.io/enforce"
UNRESTRICTED = "privileged"
POLICY = "ValidatingAdmissionPolicy"
WEBHOOKS = "ValidatingWebhookConfiguration"
PLUGINS = {POLICY: POLICY, WEBHOOKS: "ValidatingAdmissionWebhook", "Namespace": "PodSecurity"}
FILTERS = ("matchConditions", "objectSelector", "excludeResourceRules")  # They exempt some of a lane's requests.


class Lane(View, frozen=True):
    """One kind of request."""

    label: str
    is_checked: bool | None  # None while a question hides it.
    is_taken: bool = False  # By the request that is shown.


class AdmissionCheck(View, frozen=True):
    """A barrier across some lanes."""

    key: str
    heading: str
    lanes: list[Lane]
    stored: Sequence[PodView] = ()  # Pods that are already behind it.
    servers: Sequence[PodView] | None = None  # The Pods of a webhook's Service.
    has_refused: bool = False


def check_of(
    cluster: ClusterState, shown: Sequence[str], request: Fields, recent: Iterable[Fields], pending: Write | None
) -> AdmissionCheck | None:
    """Returns the check of the first object in `show` that has one. The request has yet to store `pending`."""
    keys = (key for target in filter(is_target, shown) for key in find_target(target, cluster.keys()))
    key = next((key for key in keys if kind_of(key) in PLUGINS), "")
    if (found := _stored(cluster, kind_of(key), pending).get(key)) is None:
        return None
    plugin = PLUGINS[kind_of(key)]
    refusal = request["message"] if request.get("plugin") == plugin else ""
    notes = request.get(Stage.VALIDATING, {}).get(plugin)  # None if the plugin has not run.
    if kind_of(key) == POLICY:
        name = short(key)
        bindings = _stored(cluster, f"{POLICY}Binding", pending).values()
        check = _policy(key, found["spec"], bindings, request, recent)
        has_refused = f"{POLICY} '{name}'" in refusal
        was_checked = f"evaluated {name}" in notes if notes else None  # An old recording has no notes.
    elif kind_of(key) == WEBHOOKS:
        webhook = (found.get("webhooks") or [{}])[0]
        name = webhook.get("name", "")
        check = _webhook(cluster, key, webhook, _stored(cluster, "Namespace", pending), request)
        has_refused = f'"{name}"' in refusal
        was_checked = None if notes is None else any(name in note.split() for note in notes)
    else:
        return replace(_pod_security(cluster, key, found, request), has_refused=bool(refusal))
    if request.get("verb") in READS and notes is None:
        was_checked = False
    lanes = _with_result(check.lanes, has_refused or was_checked)
    kept = sorted(lanes, key=lambda lane: not lane.is_taken)[:LANES_MAX]
    return replace(check, lanes=[lane for lane in lanes if lane in kept], has_refused=has_refused)


def _stored(cluster: ClusterState, kind: str, pending: Write | None) -> dict[str, Object]:
    objects = dict(cluster.of_kind(kind))
    if pending and pending.change.kind == kind:
        if pending.change.old:
            objects[key_of(pending)] = pending.change.old.object
        else:
            objects.pop(key_of(pending), None)
    return objects


def _with_result(lanes: list[Lane], was_checked: bool | None) -> list[Lane]:
    """A request gets a separate lane if the API server has treated it differently from the rest of its lane."""
    if was_checked in (None, any(lane.is_taken and lane.is_checked for lane in lanes)):
        return lanes
    return [*(replace(lane, is_taken=False) for lane in lanes), Lane("this request", was_checked, is_taken=True)]


def concealed(check: AdmissionCheck) -> AdmissionCheck:
    """Hides whether the request that is shown will be checked, and the Pods that are not."""
    lanes = [replace(lane, is_checked=None) if lane.is_taken else lane for lane in check.lanes]
    return replace(check, lanes=lanes, stored=())


def describe_check(check: AdmissionCheck) -> str:
    """Returns the text alternative, without its last full stop."""
    verbs = {True: "checks", False: "does not check"}
    lanes = [f"It {verbs[lane.is_checked]} {lane.label}" for lane in check.lanes if lane.is_checked is not None]
    return ". ".join([check.heading, *lanes, *(["It has no Pod"] if check.servers == [] else [])])


def _policy(
    key: str, spec: Object, bindings: Iterable[Object], request: Fields, recent: Iterable[Fields]
) -> AdmissionCheck:
    constraints = spec.get("matchConstraints") or {}
    rules = constraints.get("resourceRules") or ()
    listed = _resources(rules)
    bound = [each["spec"].get("matchResources") or {} for each in bindings if each["spec"]["policyName"] == short(key)]
    is_filtered = any(
        each.get(name) for each in (spec, constraints, *bound) for name in (*FILTERS, "namespaceSelector")
    )
    is_filtered |= any(each.get("resourceRules") for each in bound)
    related = [_resource_of(each) for each in (request, *recent) if each.get("resource") in listed]
    lanes = []
    for resource in dict.fromkeys([*listed, *related]):
        matching = [rule for rule in rules if bound and _is_listed(resource, _resources([rule]))]
        label = _label(resource, matching, is_filtered=is_filtered) if matching else resource
        lanes.append(Lane(label, bool(matching), resource == _resource_of(request)))
    rule = (spec.get("validations") or [{}])[0]
    return AdmissionCheck(key, f"Policy: {rule.get('message') or short(key)}", lanes)


def _label(resources: str, rules: Sequence[Object], *, is_filtered: bool) -> str:
    """`delete some pods`. The operations are left out if they include both ways to store an object."""
    operations = dict.fromkeys(each.lower() for rule in rules for each in rule.get("operations") or ())
    is_general = ANY in operations or {"create", "update"}.issubset(operations)
    is_partial = is_filtered or any(rule.get("resourceNames") for rule in rules)
    verbs = "" if is_general else ", ".join(operations)
    objects = f"some {resources}" if is_partial else resources
    return f"{verbs} {objects}".strip()


def _webhook(
    cluster: ClusterState, key: str, webhook: Object, namespaces: dict[str, Object], request: Fields
) -> AdmissionCheck:
    rules = webhook.get("rules") or ()
    listed = _resources(rules)
    label = _label(", ".join(listed), rules, is_filtered=any(map(webhook.get, FILTERS)))
    selector = label_selector(webhook.get("namespaceSelector") or {})
    lanes = [
        Lane(
            f"{label} in {short(each)}",
            selector.matches(namespace["metadata"].get("labels")),
            short(each) == request.get("namespace") and _is_listed(_resource_of(request), listed),
        )
        for each, namespace in reversed(namespaces.items())
        if listed and not short(each).startswith("kube-")
    ]
    address = webhook.get("clientConfig", {}).get("service") or {}
    service = cluster.get(f"Service {address.get('namespace')}/{address.get('name')}")
    labels = dict(selector_of(service or {}))
    servers = _pods(cluster, address["namespace"], labels) if labels else None
    return AdmissionCheck(key, f"Webhook {webhook.get('name', '')}", lanes, servers=servers)


def _pod_security(cluster: ClusterState, key: str, namespace: Object, request: Fields) -> AdmissionCheck:
    level = (namespace["metadata"].get("labels") or {}).get(ENFORCE_LABEL, UNRESTRICTED)
    is_taken = (request.get("verb"), _resource_of(request), request.get("namespace")) == ("create", "pods", short(key))
    lane = Lane(f"new Pods in {short(key)}", level != UNRESTRICTED, is_taken)
    requested = request.get("name") if is_taken else ""
    stored = [pod for pod in _pods(cluster, short(key), {}) if short(pod.key) != requested]
    return AdmissionCheck(key, f"Pod Security level: {level}", [lane], stored)


def _pods(cluster: ClusterState, namespace: str, labels: dict[str, str]) -> list[PodView]:
    selector = label_selector({"matchLabels": labels})
    keys = [
        key
        for key, pod in cluster.of_kind("Pod").items()
        if pod["metadata"].get("namespace") == namespace and selector.matches(pod["metadata"].get("labels"))
    ]
    return [cluster.pod_view(key) for key in keys[:PODS_MAX]]


def _resources(rules: Sequence[Object]) -> list[str]:
    return [resource for rule in rules for resource in rule.get("resources") or ()]


def _resource_of(request: Fields) -> str:
    return "/".join(request[name] for name in ("resource", "subresource") if name in request)


def _is_listed(resource: str, listed: Sequence[str]) -> bool:
    plural, _, subresource = resource.partition("/")
    return any(is_resource(plural, subresource, each) for each in listed)
