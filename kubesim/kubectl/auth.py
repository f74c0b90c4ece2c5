"""`kubectl auth` and `kubectl certificate`: identity, permissions and certificate approval.

`whoami` and `can-i` create a review object that is never stored; its status is the answer.

Upstream: k8s.io/kubectl/pkg/cmd/auth and certificates, k8s.io/component-helpers/auth/rbac/reconciliation.
"""

from contextlib import suppress

from kubesim.api import resources as kinds
from kubesim.api.errors import AlreadyExistsError, ForbiddenError, NotFoundError
from kubesim.api.meta import field, with_fields
from kubesim.api.policy_rule import object_of, rule_of, uncovered_rules
from kubesim.api.stored import Object
from kubesim.kubectl.builder import Info, continue_on_error, discover, from_files, has_files, matching, select
from kubesim.kubectl.describe.access import RULE_COLUMNS, rule_rows
from kubesim.kubectl.describe.lines import Fields, bracketed
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import Columns, Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import retry_on_conflict, typed

VERBS = (*kinds.ALL_VERBS, "use", "bind", "impersonate", "approve", "sign", "escalate", "attest", "*")
URL_VERBS = ("get", "put", "post", "head", "options", "delete", "patch", "*")
AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate"
RULE_FIELDS = ("verbs", "apiGroups", "resources", "resourceNames", "nonResourceURLs")


async def _review(session: Session, row: kinds.Resource, **fields: Object) -> Object:
    return await session.send("create", row, body={"apiVersion": row.api_version, "kind": row.kind, **fields})


async def whoami(session: Session) -> None:
    """Prints the user and groups that the server has authenticated."""
    printer = Printer(session, is_typed=True)
    review = await _review(session, kinds.SELF_SUBJECT_REVIEWS)
    if printer.format:
        printer.print(review)
        return
    user = Fields(review).status.userInfo
    rows = [("ATTRIBUTE", "VALUE"), ("Username", user.username), ("UID", user.uid), ("Groups", bracketed(user.groups))]
    rows += [(f"Extra: {key}", bracketed(values)) for key, values in user.extra.pairs()]
    session.out(Columns().text([row for row in rows if row[1]]))


async def can_i(session: Session) -> int:
    """Prints `yes`, or prints `no` and exits with code 1."""
    command = session.command
    if command.switch("list"):
        await _list_rules(session)
        return 0
    if len(command.arguments) != 2:
        raise KubectlError(
            "you must specify two arguments: verb resource or verb resource/resourceName.\n"
            "See 'kubectl auth can-i -h' for help and examples."
        )
    verb, what = command.arguments
    if is_url := what.startswith("/"):
        if command.flag("subresource"):
            raise KubectlError("--subresource can not be used with NonResourceURL")
        spec = {"nonResourceAttributes": {"verb": verb, "path": what}}
    else:
        spec = {"resourceAttributes": {"verb": verb, **await _attributes(session, what)}}
    if verb not in (URL_VERBS if is_url else VERBS) and (is_url or not command.switch("all-namespaces")):
        session.warn(f"verb '{verb}' is not a known verb\n")
    if command.switch("no-headers"):
        raise KubectlError("--no-headers cannot be set without --list specified")
    status = Fields(await _review(session, kinds.SELF_ACCESS_REVIEWS, spec=spec)).status
    if not command.switch("quiet"):
        session.say(
            "yes" if status.allowed else " - ".join(filter(None, ("no", status.reason, status.evaluationError)))
        )
    return int(not status.allowed)


async def _attributes(session: Session, what: str) -> Object:
    """The resource attributes to check.

    `pods/log` is the Pod named log, not a subresource. A resource that the server does not have is allowed.
    """
    word, _, name = what.partition("/")
    namespace = "" if session.command.switch("all-namespaces") else session.namespace
    row = matching(await discover(session), word)
    plural, group = (row.plural, row.group) if row else word.lower().partition(".")[::2]
    in_group = f" in group '{group}'" if group else ""
    if row is None and word not in ("*", "users", "groups"):
        session.warn(f"the server doesn't have a resource type '{plural}'{in_group}\n")
    elif row is not None and namespace and not row.namespaced:
        session.warn(f"resource '{plural}' is not namespace scoped{in_group}\n")
    kind = {"resource": plural, "group": group} if row else {"resource": word}
    return {"namespace": namespace, **kind, "subresource": session.command.flag("subresource"), "name": name}


async def _list_rules(session: Session) -> None:
    command = session.command
    if command.arguments:
        raise KubectlError("list option must be specified with no arguments")
    if command.switch("quiet") or command.switch("all-namespaces") or command.flag("subresource"):
        raise KubectlError("list option can't be specified with neither quiet, all-namespaces nor subresource options")
    status = Fields(await _review(session, kinds.SELF_RULES_REVIEWS, spec={"namespace": session.namespace})).status
    if status.incomplete:
        session.warn(f"the list may be incomplete: {status.evaluationError}")
    rows = [[*RULE_COLUMNS], *(row.split("\t") for row in rule_rows([*status.resourceRules, *status.nonResourceRules]))]
    session.out(Columns().text(rows[command.switch("no-headers") :]))


# -- reconcile --------------------------------------------------------------------------------------------


async def reconcile(session: Session) -> None:
    """Makes Roles and bindings grant at least what a file specifies. Unlike `apply`, it can change a binding's role."""
    if not has_files(session):
        raise KubectlError("must specify one of -f and -k")
    if session.command.arguments:
        raise KubectlError("no arguments are allowed")
    if session.dry_run == "server":
        raise KubectlError("--dry-run=server for command reconcile is not supported yet")
    printer = Printer(session, is_typed=True)
    for info in await from_files(session):
        if info.resource.group == kinds.ROLES.group:
            with continue_on_error(session, info):
                await _reconcile(session, info, printer)


async def _reconcile(session: Session, info: Info, printer: Printer) -> None:
    wanted = typed(info.resource, info.object)
    now = {}
    with suppress(NotFoundError):
        now = await session.send("get", *info[:3])
    part, flag = ("subjects", "subjects") if info.resource.kind.endswith("Binding") else ("rules", "permissions")
    old = now.get(part) or []
    new = wanted.get(part) or []
    extra = []
    if not now:
        how = "create"
        result = wanted
        missing = new
    elif _in_go(now.get("roleRef", {}), "subjects") != _in_go(wanted.get("roleRef", {}), "subjects"):
        how = "recreate"
        result = wanted
        missing = []
    else:
        missing = _beyond(old, new, part)
        removes = session.command.switch(f"remove-extra-{flag}")
        is_aggregated = now.get("aggregationRule") and wanted.get("aggregationRule")  # A controller writes its rules.
        extra = _beyond(new, old, part) if removes and not is_aggregated else []
        marks = {
            key: (wanted["metadata"].get(key) or {}) | now["metadata"].get(key, {}) or None
            for key in ("labels", "annotations")
        }
        result = with_fields(now, marks, "metadata") | (
            {part: new if extra else old + missing} if extra or missing else {}
        )
        result = with_fields(result, {"aggregationRule": _aggregation_rule(now, wanted, removes=removes)})
        how = "update" if result != now else ""
    is_protected = Fields(now).metadata.annotations.get(AUTOUPDATE) == "false"
    if how and not is_protected and not session.dry_run:
        result = await _write(session, info, how, result)
    printer.print(result, "reconciled")
    if how:
        session.err(
            f"\treconciliation required {how}{f', but object opted out ({AUTOUPDATE}: false)' * is_protected}\n"
        )
    for title, items in ((f"missing {part} added", missing), (f"extra {part} removed", extra)):
        if items:
            session.err(f"\t{title}:\n" + "".join(f"\t\t{_in_go(item, part)}\n" for item in items))


async def _write(session: Session, info: Info, how: str, obj: Object) -> Object:
    if how == "update":
        return await session.send("update", *info[:3], obj)
    if how == "recreate":
        await session.client.delete(info.resource, info.name, info.namespace)
    if info.namespace:
        with suppress(AlreadyExistsError, ForbiddenError):
            namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": info.namespace}}
            await session.client.create(kinds.NAMESPACES, namespace)
    return await session.send("create", info.resource, info.namespace, body=obj)


def _beyond(have: list[Object], wanted: list[Object], part: str) -> list[Object]:
    """The subjects or individual permissions that are in `wanted` but not in `have`."""
    if part == "subjects":
        known = [each | {"apiGroup": ""} for each in have]  # The server sets this default.
        return [each for each in wanted if each | {"apiGroup": ""} not in known]
    return [object_of(rule) for rule in uncovered_rules([*map(rule_of, have)], map(rule_of, wanted))]


def _aggregation_rule(live: Object, desired: Object, *, removes: bool) -> Object | None:
    """The aggregationRule of a reconciled ClusterRole. With `removes`, it has only the selectors of the manifest."""
    old, new = (field(each, "aggregationRule.clusterRoleSelectors") or [] for each in (live, desired))
    selectors = new if removes else old + [each for each in new if each not in old]
    return {"clusterRoleSelectors": selectors} if new else None


def _in_go(item: Object, part: str) -> str:
    if part == "rules":
        fields = {name: bracketed(item.get(name) or ()) for name in RULE_FIELDS}
    else:
        fields = {name: item.get(name, "") for name in ("kind", "apiGroup", "name", "namespace")}
    titles = (f"{(name[0].upper() + name[1:]).replace('Api', 'API')}:{text}" for name, text in fields.items())
    return f"{{{' '.join(titles)}}}"


# -- certificate ------------------------------------------------------------------------------------------


async def decide(session: Session) -> None:
    """`certificate approve` and `deny`: adds a condition to the request. A controller signs approved requests."""
    names = session.command.arguments
    verb = session.command.verb.path[-1]
    decision, opposite = ("Approved", "Denied") if verb == "approve" else ("Denied", "Approved")
    if not names and not has_files(session):
        raise KubectlError("one or more CSRs must be specified as <name> or -f <filename>")
    printer = Printer(session)
    message = f"This CSR was {decision.lower()} by kubectl certificate {verb}."
    condition = {"type": decision, "status": "True", "reason": f"Kubectl{verb.title()}", "message": message}

    async def write(info: Info) -> None:
        conditions = {each["type"]: each for each in info.object["status"].get("conditions", ())}
        if opposite in conditions:
            raise KubectlError(f'certificate signing request "{info.name}" is already {opposite}')
        if decision not in conditions or session.command.switch("force"):
            conditions.setdefault(decision, condition)
            decided = with_fields(info.object, {"conditions": list(conditions.values())}, "status")
            await session.send("update", *info[:3], decided, subresource="approval")

    for info in await select(session, [name if "/" in name else f"csr/{name}" for name in names]):
        with continue_on_error(session, info):
            if info.resource != kinds.CERTIFICATE_SIGNING_REQUESTS:
                got = f"{info.resource.kind}.{info.resource.group}".removesuffix(".")
                raise KubectlError(f"can only handle CertificateSigningRequest.certificates.k8s.io objects, got {got}")
            await retry_on_conflict(session, info, write)
            printer.print(info.object, decision.lower())
