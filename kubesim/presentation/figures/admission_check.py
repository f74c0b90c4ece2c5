"""The card of the request figure that shows which requests a policy, a webhook or a Pod Security level checks."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.apiserver.admission.matching import is_resource
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, kind_of
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.picture.entries import short
from kubesim.presentation.picture.request_stages import Fields

LANES_MAX = 2
PODS_MAX = 3
ENFORCE_LABEL = "pod-security.kubernetes.io/enforce"
UNRESTRICTED = "privileged"
POLICY = "ValidatingAdmissionPolicy"
WEBHOOKS = "ValidatingWebhookConfiguration"
PLUGINS = {POLICY: POLICY, WEBHOOKS: "ValidatingAdmissionWebhook", "Namespace": "PodSecurity"}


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
    cluster: ClusterState, shown: Sequence[str], request: Fields, recent: Iterable[Fields]
) -> AdmissionCheck | None:
    """Returns the check of the first object in a stop's `show` that has one."""
    keys = (key for target in filter(is_target, shown) for key in find_target(target, cluster.keys()))
    key = next((key for key in keys if kind_of(key) in PLUGINS), "")
    if (found := cluster.get(key)) is None:
        return None
    if kind_of(key) == POLICY:
        check = _policy(cluster, key, found["spec"], request, recent)
        name = f"'{short(key)}'"
    elif kind_of(key) == WEBHOOKS:
        webhook = (found.get("webhooks") or [{}])[0]
        check = _webhook(cluster, key, webhook, request)
        name = webhook.get("name", "")
    else:
        check = _pod_security(cluster, key, found, request)
        name = ""
    kept = sorted(check.lanes, key=lambda lane: not lane.is_taken)[:LANES_MAX]
    has_refused = request.get("plugin") == PLUGINS[kind_of(key)] and name in request["message"]
    return replace(check, lanes=[lane for lane in check.lanes if lane in kept], has_refused=has_refused)


def concealed(check: AdmissionCheck) -> AdmissionCheck:
    """Hides whether the request that is shown will be checked, and the Pods that are not."""
    lanes = [replace(lane, is_checked=None) if lane.is_taken else lane for lane in check.lanes]
    return replace(check, lanes=lanes, stored=())


def describe_check(check: AdmissionCheck) -> str:
    """Returns the text alternative, without its last full stop."""
    verbs = {True: "checks", False: "does not check"}
    lanes = [f"It {verbs[lane.is_checked]} {lane.label}" for lane in check.lanes if lane.is_checked is not None]
    return ". ".join([check.heading, *lanes, *(["It has no Pod"] if check.servers == [] else [])])


def _policy(cluster: ClusterState, key: str, spec: Object, request: Fields, recent: Iterable[Fields]) -> AdmissionCheck:
    listed = _resources((spec.get("matchConstraints") or {}).get("resourceRules"))
    bindings = (each["spec"] for each in cluster.all(f"{POLICY}Binding").values())
    denies = any(each["policyName"] == short(key) and "Deny" in each["validationActions"] for each in bindings)
    related = [_resource_of(each) for each in (request, *recent) if each.get("resource") in listed]
    lanes = [
        Lane(resource, denies and _is_listed(resource, listed), resource == _resource_of(request))
        for resource in dict.fromkeys([*listed, *related])
    ]
    rule = (spec.get("validations") or [{}])[0]
    return AdmissionCheck(key, f"Policy: {rule.get('message') or short(key)}", lanes)


def _webhook(cluster: ClusterState, key: str, webhook: Object, request: Fields) -> AdmissionCheck:
    listed = _resources(webhook.get("rules"))
    selector = label_selector(webhook.get("namespaceSelector") or {})
    lanes = [
        Lane(
            f"{', '.join(listed)} in {short(each)}",
            selector.matches(namespace["metadata"].get("labels")),
            short(each) == request.get("namespace") and _is_listed(_resource_of(request), listed),
        )
        for each, namespace in reversed(cluster.all("Namespace").items())
        if not short(each).startswith("kube-")
    ]
    address = webhook.get("clientConfig", {}).get("service") or {}
    service = cluster.get(f"Service {address.get('namespace')}/{address.get('name')}")
    labels = service["spec"].get("selector") if service else None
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


def _resources(rules: Sequence[Object] | None) -> list[str]:
    return [resource for rule in rules or () for resource in rule.get("resources") or ()]


def _resource_of(request: Fields) -> str:
    return "/".join(request[name] for name in ("resource", "subresource") if name in request)


def _is_listed(resource: str, listed: Sequence[str]) -> bool:
    plural, _, subresource = resource.partition("/")
    return any(is_resource(plural, subresource, each) for each in listed)
