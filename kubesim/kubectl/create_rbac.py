"""`kubectl create` of roles, their bindings, service accounts and tokens.

Upstream: create_role.go and its neighbours in k8s.io/kubectl/pkg/cmd/create.
"""

from kubesim.api.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES, SERVED, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.kubectl.builder import discover, matching, rediscover
from kubesim.kubectl.create import create_one, creates, name_of
from kubesim.kubectl.errors import KubectlError, PlainError
from kubesim.kubectl.printing import Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import error_prefix, labels_in, new, omit_empty, subjects_of

VERBS = ("*", "get", "delete", "list", "create", "update", "patch", "watch", "proxy", "deletecollection")
URL_VERBS = ("*", "get", "post", "put", "delete", "patch", "head", "options")
# Verbs that exist only for authorization, and the resources that they apply to.
SPECIAL_VERBS = {
    "use": ("podsecuritypolicies.policy", "podsecuritypolicies.extensions"),
    "bind": (ROLES.qualified, CLUSTER_ROLES.qualified),
    "escalate": (ROLES.qualified, CLUSTER_ROLES.qualified),
    "impersonate": ("users", "serviceaccounts", "groups", "userextras.authentication.k8s.io"),
}
BOUND_KINDS = ("Node", "Pod", "Secret")


async def role(session: Session) -> None:
    """A Role or a ClusterRole, with one rule for each API group."""
    command = session.command
    name = name_of(session.command)
    resource = ROLES if command.verb.path[-1] == "role" else CLUSTER_ROLES
    verbs, kinds, names, urls = (
        list(dict.fromkeys(command.values(flag))) for flag in ("verb", "resource", "resource-name", "non-resource-url")
    )
    if labels := labels_in(",".join(command.values("aggregation-rule"))):
        if verbs or kinds or names or urls:
            raise KubectlError(
                "aggregation rule must be specified without nonResourceURLs, verbs, resources or resourceNames"
            )
        await create_one(
            session, new(resource, name, aggregationRule={"clusterRoleSelectors": [{"matchLabels": labels}]})
        )
        return
    if not verbs:
        raise KubectlError("at least one verb must be specified")
    if not kinds and not urls:
        what = "at least one resource" if resource == ROLES else "one of resource or nonResourceURL"
        raise KubectlError(f"{what} must be specified")
    verbs = ["*"] if "*" in verbs else verbs
    for verb in (verb for verb in verbs if kinds and verb not in (*VERBS, *SPECIAL_VERBS)):
        session.warn(f"'{verb}' is not a standard resource verb")
    groups: dict[str, dict[str, None]] = {}
    for word in ["*"] if "*" in kinds else kinds:
        group, plural = await _resource_in(session, word, verbs)
        groups.setdefault(group, {})[plural] = None
    rules = [
        omit_empty(verbs=verbs, apiGroups=[group], resources=list(groups[group]), resourceNames=names)
        for group in sorted(groups)
    ]
    await create_one(session, new(resource, name, rules=rules + ([_url_rule(verbs, urls)] if urls else [])))


async def _resource_in(session: Session, word: str, verbs: list[str]) -> tuple[str, str]:
    """The group and the resource of `deploy` or `deployments.apps/scale`."""
    kind, slash, part = word.partition("/")
    row = matching(SERVED, kind) or matching(await discover(session), kind)
    if row is None and kind != "*":
        row = matching(await rediscover(session), kind)
    qualified = row.qualified if row is not None else kind
    plural, _, group = qualified.partition(".")
    special = [verb for verb in verbs if verb in SPECIAL_VERBS]
    for verb in (verb for verb in special if plural != "*" and qualified not in SPECIAL_VERBS[verb]):
        raise KubectlError(f"can not perform '{verb}' on '{plural}' in group '{group}'")
    if row is None and plural != "*" and not special:
        raise PlainError(f'the server doesn\'t have a resource type "{plural}"' + (group and f' in group "{group}"'))
    return group, plural + slash + part


def _url_rule(verbs: list[str], urls: list[str]) -> Object:
    for verb in (verb for verb in verbs if verb not in URL_VERBS):
        raise KubectlError(f"invalid verb: '{verb}' for nonResourceURL")
    if any(url != "*" and not url.startswith("/") for url in urls):
        raise KubectlError("nonResourceURL should start with /")
    if any("*" in url[:-1] for url in urls):
        raise KubectlError("nonResourceURL only supports wildcard matches when '*' is at the end")
    return {"verbs": verbs, "nonResourceURLs": urls}


async def binding(session: Session) -> None:
    """A RoleBinding or a ClusterRoleBinding."""
    command = session.command
    name = name_of(session.command)
    resource = ROLE_BINDINGS if command.verb.path[-1] == "rolebinding" else CLUSTER_ROLE_BINDINGS
    local = command.flag("role")
    shared = command.flag("clusterrole")
    if bool(local) == bool(shared):
        raise KubectlError("exactly one of clusterrole or role must be specified")
    reference = {"apiGroup": ROLES.group, "kind": "Role" if local else "ClusterRole", "name": local or shared}
    await create_one(
        session, new(resource, name, subjects=subjects_of(session), roleRef=reference), f"{resource.singular}:"
    )


@creates("serviceaccount:")
def service_account(_session: Session, name: str) -> Object:
    """A ServiceAccount."""
    return new(SERVICE_ACCOUNTS, name)


async def token(session: Session) -> None:
    """Requests a token for a ServiceAccount; nothing is stored."""
    command = session.command
    printer = Printer(session, is_typed=True)
    account = name_of(session.command)
    seconds = command.seconds("duration")
    kind, name, uid = (command.flag(f"bound-object-{word}") for word in ("kind", "name", "uid"))
    for is_wrong, words in (
        (seconds < 0, "--duration must be greater than or equal to 0"),
        (seconds % 1, "--duration cannot be expressed in units less than seconds"),
        ("" in command.values("audience"), "--audience must not be an empty string"),
        (name and not kind, "--bound-object-name can only be set if --bound-object-kind is provided"),
        (uid and not kind, "--bound-object-uid can only be set if --bound-object-kind is provided"),
        (kind and kind not in BOUND_KINDS, f"supported --bound-object-kind values are {', '.join(BOUND_KINDS)}"),
        (kind and not name, "--bound-object-name is required if --bound-object-kind is provided"),
    ):
        if is_wrong:
            raise KubectlError(words)
    bound = kind and omit_empty(kind=kind, apiVersion="v1", name=name, uid=uid)
    spec = omit_empty(audiences=command.values("audience"), expirationSeconds=int(seconds), boundObjectRef=bound)
    request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "metadata": {}, "spec": spec}
    with error_prefix(session, "failed to create token:"):
        answer = await session.send(
            "create", SERVICE_ACCOUNTS, session.namespace, account, request, subresource="token"
        )
    if printer.format:
        printer.print(answer)
    else:
        session.out(answer["status"]["token"] + "\n" * session.terminal.is_tty)
