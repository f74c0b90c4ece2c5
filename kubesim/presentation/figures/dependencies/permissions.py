"""Draws a Pod's latest request to the API server, and the chain from its ServiceAccount through bindings to roles."""

from collections.abc import Iterator

from kubesim.api.stored import Object
from kubesim.presentation.figures.dependencies.diagram import Diagram
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.views import Entry, Item, LinkState
from kubesim.presentation.figures.figure import Focus, Message

API_SERVER = "apiserver"
BEFORE_AUTHORIZATION = ("request", "account")  # With these marks, the request has no response yet.
CHAINS_MAX = 2
BINDING_KINDS = ("RoleBinding", "ClusterRoleBinding")


def draw_permissions(diagram: Diagram) -> None:
    """Adds the chain of the diagram's Pod."""
    for pod in diagram.pods:
        namespace = pod.object["metadata"]["namespace"]
        name = pod.object["spec"].get("serviceAccountName") or "default"
        account = f"ServiceAccount {namespace}/{name}"
        # An older response does not follow from the chain that is drawn.
        is_current = pod.requests and pod.requests.latest >= diagram.objects.permissions_changed
        request = pod.requests.fields if pod.requests and is_current else {}
        labels = [Entry(each.label) for each in request_messages(pod, request, diagram.focus)] if request else []
        is_denied = request.get("refused_at") == "authorization"
        diagram.add(Item(API_SERVER, "api", "api", "API server", entries=labels, is_locked=is_denied))
        diagram.add_object(account, "account", row="accounts")
        if not (pod.requests or _has_token(pod.object)):
            diagram.link(pod.key, account, "idle", "no token")
        else:
            is_missing = diagram.objects.presence(account) == "missing"
            diagram.link(pod.key, account, "broken" if is_missing else "works", "token")
        if diagram.focus.mark in BEFORE_AUTHORIZATION:
            return
        bindings = dict(_bindings_of(diagram, namespace, name))
        allowed_by = request.get("allowed_by", "")
        keys = sorted(bindings, key=lambda key: f'Binding "{bindings[key]["metadata"]["name"]}' not in allowed_by)
        diagram.count_hidden(len(keys) - CHAINS_MAX, "binding")
        for key in keys[:CHAINS_MAX]:
            role = _role_of(bindings[key])
            diagram.add_object(key, "binding", row="bindings")
            _add_role(diagram, role)
            diagram.link(account, key, "works")
            diagram.link(key, role, "broken" if is_denied or diagram.objects.presence(role) == "missing" else "works")
        if not bindings and not allowed_by:
            _add_gap(diagram, account, namespace)


def request_messages(pod: PodHistory, fields: Object, focus: Focus) -> list[Message]:
    """Returns a Pod's request, and the response that returns to it."""
    resource = "/".join(filter(None, (fields["resource"], fields.get("subresource"))))
    status = f"{fields['code']} {fields.get('reason', 'Created' if fields['code'] == 201 else 'OK')}"
    request = Message(pod.key, "request", f"{fields['verb']} {resource}", API_SERVER)
    response = Message(pod.key, "error" if "refused_at" in fields else "response", status, API_SERVER)
    return [request] if focus.mark in BEFORE_AUTHORIZATION else [request, response]


def _has_token(pod: Object) -> bool:
    projections = (volume.get("projected") or {} for volume in pod["spec"].get("volumes") or ())
    return any("serviceAccountToken" in source for each in projections for source in each.get("sources") or ())


def _bindings_of(diagram: Diagram, namespace: str, name: str) -> Iterator[tuple[str, Object]]:
    from kubesim.apiserver.auth.rbac import bound_subjects, subjects_of
    from kubesim.apiserver.auth.users import AUTHENTICATED, SERVICE_ACCOUNT_PREFIX, User

    groups = (AUTHENTICATED, "system:serviceaccounts", f"system:serviceaccounts:{namespace}")
    subjects = set(subjects_of(User(f"{SERVICE_ACCOUNT_PREFIX}{namespace}:{name}", groups)))
    for kind in BINDING_KINDS:
        for key, binding in diagram.objects.all(kind).items():
            if subjects.intersection(bound_subjects(binding)) and not binding["metadata"]["name"].startswith("system:"):
                yield key, binding


def _role_of(binding: Object) -> str:
    role = binding["roleRef"]
    if role["kind"] == "Role":
        return f"Role {binding['metadata']['namespace']}/{role['name']}"
    return f"ClusterRole {role['name']}"


def _add_role(diagram: Diagram, key: str) -> None:
    rules = (diagram.objects.get(key) or {}).get("rules") or []
    entries = [
        Entry(f"{', '.join(rule.get('resources') or rule.get('nonResourceURLs') or ())}: {', '.join(rule['verbs'])}")
        for rule in rules
    ]
    if len(entries) > 2:
        entries[1:] = [Entry(f"+{len(entries) - 1} rules")]
    diagram.add_object(key, "role", entries, "roles")


def _add_gap(diagram: Diagram, account: str, namespace: str) -> None:
    """Adds the binding that an account lacks, and the newest Role of its namespace."""
    presence = diagram.objects.presence(f"RoleBinding {namespace}/")
    roles = [key for key in diagram.objects.all("Role") if key.startswith(f"Role {namespace}/")]
    role = next((key for key in diagram.named if key in roles), roles[-1] if roles else "no role")
    state: LinkState = "broken" if presence == "missing" and diagram.pods[0].requests else "idle"
    if not roles:
        diagram.add(Item(role, "role", "roles", "", "Role", presence))
        diagram.link(account, role, state)
        return
    _add_role(diagram, role)
    if not diagram.focus.is_asking:
        diagram.add(Item("no binding", "binding", "bindings", "", "RoleBinding", presence))
        diagram.link(account, "no binding", state)
        diagram.link("no binding", role, "idle")
