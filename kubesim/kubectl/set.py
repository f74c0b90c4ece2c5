"""`kubectl set`: each form changes a copy of the object, and the difference is sent as a patch.

Difference: errors name the resource in the plural even with --local, and no empty line separates them.

Upstream: k8s.io/kubectl/pkg/cmd/set.
"""

import re
from base64 import b64decode
from collections.abc import Callable, Sequence

from kubesim.api import quantity
from kubesim.api.masking import ENCODED_MASK
from kubesim.api.meta import field, merged, with_fields
from kubesim.api.regexp.limited import matching_names
from kubesim.api.resources import CONFIG_MAPS, SECRETS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.wire import STRATEGIC_MERGE_PATCH
from kubesim.kubectl.builder import NOTHING_NAMED, Info, continue_on_error, has_files, named, resource_for
from kubesim.kubectl.errors import FAILURES, KubectlError, quoted
from kubesim.kubectl.patches import two_way
from kubesim.kubectl.printing import Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import (
    NO_RESOURCE,
    amounts_in,
    check_variable,
    error_prefix,
    is_local_only,
    names_and_changes,
    objects_to_change,
    omit_empty,
    pairs,
    selector_in,
    subjects_of,
    typed,
    with_cause,
)

POD_SPECS = ("spec", "spec.template.spec", "spec.jobTemplate.spec.template.spec")
LISTS = ("containers", "initContainers")
REFERENCES = {"configMapKeyRef": CONFIG_MAPS, "secretKeyRef": SECRETS}


async def _update(
    session: Session, names: Sequence[str], change: Callable[[Info], Object], what: str, failure: str
) -> None:
    """Updates every object. Most subcommands print nothing for an unchanged object."""
    printer = Printer(session, is_typed=True)
    infos = await objects_to_change(session, names)
    if session.failures and what != "selector":  # If one object cannot be read, none is changed.
        return
    for info in infos:
        with continue_on_error(session, info):
            before = typed(info.resource, info.object)
            obj = with_cause(session, change(info._replace(object=before)))
            if obj == before and what not in ("selector", "serviceaccount"):
                continue
            if not is_local_only(session):
                with error_prefix(session, failure and f"failed to patch {failure}"):
                    obj = await session.send("patch", *info[:3], two_way(before, obj), patch_type=STRATEGIC_MERGE_PATCH)
            printer.print(obj, f"{what} updated")


def _refusal(info: Info, words: str) -> KubectlError:
    return KubectlError(f"error: {info.resource.plural}/{info.name} {words}")


def _pod_spec_path(info: Info) -> str:
    for path in POD_SPECS:
        if field(info.object, f"{path}.containers") is not None:
            return path
    raise _refusal(info, f"the object is not a pod or does not have a pod template: *v1.{info.resource.kind}")


def _containers(info: Info, pattern: str) -> list[Object]:
    """The containers whose names match."""
    spec = field(info.object, _pod_spec_path(info))
    containers = [each for name in LISTS for each in spec.get(name) or ()]
    selected = matching_names(pattern, [each["name"] for each in containers])
    return [each for each in containers if each["name"] in selected]


def _with_containers(info: Info, changed: list[Object]) -> Object:
    path = _pod_spec_path(info)
    by_name = {each["name"]: each for each in changed}
    spec = field(info.object, path)
    lists = {name: [by_name.get(each["name"], each) for each in spec[name]] for name in LISTS if name in spec}
    return with_fields(info.object, lists, *path.split("."))


def _no_container(session: Session, info: Info, name: str) -> None:
    there = ", ".join(each["name"] for each in _containers(info, "*"))
    words = f"unable to find container named {name}"
    session.fail(KubectlError(f"{words} in {info.text}; it has {there}" if session.is_step else f"error: {words}"))


def _pattern(session: Session) -> str:
    return session.command.flag("container") or session.command.flag("containers")


async def image(session: Session) -> None:
    """`set image deployment/web nginx=nginx:1.27`."""
    names, words = names_and_changes(session.command.arguments, "image")
    images = pairs(words, "invalid image format: {}")
    if not names and not has_files(session):
        raise KubectlError(NOTHING_NAMED)
    if not images:
        if not session.is_step:  # A step keeps the clearer message below.
            await named(session, names)  # An image without `CONTAINER=` is reported as an invalid resource.
        raise KubectlError("at least one image update is required")
    if "*" in images and len(images) > 1:
        raise KubectlError(
            "all containers are already specified by *, but saw more than one container_name=container_image pairs"
        )

    def change(info: Info) -> Object:
        changed = []
        for name, text in images.items():
            if not (found := _containers(info, name)):
                _no_container(session, info, quoted(name))
            changed += [{**each, "image": text} for each in found]
        return _with_containers(info, changed)

    await _update(session, names, change, "image", "image update to pod template:")


async def resources(session: Session) -> None:
    """`set resources deployment/web --requests=cpu=200m`."""
    command = session.command
    limits, requests = (amounts_in(command.flag(name), "invalid argument syntax") for name in ("limits", "requests"))
    wanted = omit_empty(requests=requests, limits=limits)
    if not wanted:
        raise KubectlError("you must specify an update to requests or limits (in the form of --requests/--limits)")

    def change(info: Info) -> Object:
        if not (found := _containers(info, _pattern(session))):
            _no_container(session, info, _pattern(session))
        return _with_containers(info, [merged(each, {"resources": wanted}) for each in found])

    await _update(session, command.arguments, change, "resource requirements", "resources update to pod template")


async def service_account(session: Session) -> None:
    """`set serviceaccount deployment/web NAME`."""
    if not session.command.arguments:
        raise KubectlError("serviceaccount is required")
    *names, account = session.command.arguments

    def change(info: Info) -> Object:
        return with_fields(info.object, {"serviceAccountName": account}, *_pod_spec_path(info).split("."))

    await _update(session, names, change, "serviceaccount", "ServiceAccountName")


async def selector(session: Session) -> None:
    """`set selector service/web app=web`."""
    if not session.command.arguments:
        raise KubectlError("one selector is required")
    *names, text = session.command.arguments
    wanted = selector_in(text)
    version = session.command.flag("resource-version")

    def change(info: Info) -> Object:
        if info.resource != SERVICES:
            raise KubectlError("setting a selector is only supported for Services")
        if expressions := wanted.get("matchExpressions"):
            shown = " ".join(
                f"{{{each['key']} {each['operator']} [{' '.join(each.get('values', ()))}]}}" for each in expressions
            )
            raise KubectlError(f"match expression [{shown}] not supported on this object")
        obj = with_fields(info.object, omit_empty(resourceVersion=version), "metadata")
        return with_fields(obj, {"selector": wanted.get("matchLabels")}, "spec")

    await _update(session, names, change, "selector", "")


async def subject(session: Session) -> None:
    """`set subject rolebinding/readers --user=ann`."""
    order = ("User", "Group", "ServiceAccount")
    added = sorted(subjects_of(session, session.namespace), key=lambda each: (order.index(each["kind"]), each["name"]))
    if not added:
        raise KubectlError("you must specify at least one value of user, group or serviceaccount")

    def change(info: Info) -> Object:
        if "roleRef" not in info.object:
            raise _refusal(info, "setting subjects is only supported for RoleBinding/ClusterRoleBinding")
        subjects = list(info.object.get("subjects", ()))
        for each in added:
            if each not in subjects:
                subjects.append(each)
        return {**info.object, "subjects": subjects}

    await _update(session, session.command.arguments, change, "subjects", "subjects to rolebinding:")


# -- set env ------------------------------------------------------------------------------------------


async def env(session: Session) -> None:
    """`set env deployment/web A=1 B-`."""
    command = session.command
    names, words = names_and_changes(command.arguments, "environment")
    if not names and not has_files(session):
        raise KubectlError(NO_RESOURCE)
    if command.switch("list") and command.flag("output"):
        raise KubectlError("--list and --output may not be specified together")
    added, removed = await _variables(session, [*command.values("env"), *words])

    def containers(info: Info) -> list[Object]:
        found = _containers(info, _pattern(session))
        if not found and session.is_step:  # It prints no warnings, so the mistake would go unnoticed.
            _no_container(session, info, quoted(_pattern(session)))
        elif not found:
            problem = f'{info.resource.kind}/{info.name} does not have any containers matching "{_pattern(session)}"'
            session.warn(problem)
        return [with_fields(each, {"env": _changed_env(session, info, each, added, removed) or None}) for each in found]

    if not command.switch("list"):
        await _update(
            session, names, lambda info: _with_containers(info, containers(info)), "env", "env update to pod template:"
        )
        return
    for info in await objects_to_change(session, names):
        if not any(field(info.object, f"{path}.containers") for path in POD_SPECS):
            continue
        for container in containers(info):
            session.say(f"# {info.resource.kind} {info.name}, container {container['name']}")
            for variable in container.get("env", ()):
                session.say(await _line_of(session, info, container, variable))


async def _variables(session: Session, words: list[str]) -> tuple[dict[str, Object], list[str]]:
    """The variables to set by their names, and the names to remove."""
    command = session.command
    if "-" in words:
        lines = [line.partition("#")[0] for line in (await session.read_stdin()).decode(errors="replace").splitlines()]
        words = [word for word in words if word != "-"] + [line for line in lines if "=" in line]
    removed = [word[:-1] for word in words if word.endswith("-") and "=" not in word]
    values = pairs(
        (word for word in words if "=" in word or not word.endswith("-")), "unknown environment variable: {}"
    )
    if any(name in values for name in removed):
        raise KubectlError("can not both modify and remove the same environment variable in the same command")
    added = {check_variable(name): omit_empty(value=value) for name, value in values.items()}
    if command.values("keys") and not command.flag("from"):
        raise KubectlError("when specifying --keys, a configmap or secret must be provided with --from")
    if command.flag("from"):
        added |= await _references(session, *command.flag("from").partition("/")[::2])
    prefix = command.flag("prefix")
    return {prefix + name: {"name": prefix + name, **source} for name, source in added.items()}, removed


async def _references(session: Session, kind: str, name: str) -> dict[str, Object]:
    resource = await resource_for(session, kind)
    keys = session.command.values("keys")
    found = {}
    reference = next((word for word, row in REFERENCES.items() if row == resource), None)
    if reference is None or not name:
        raise KubectlError("unsupported resource specified in --from")
    for key in sorted((await session.send("get", resource, session.namespace, name)).get("data", ())):
        if not keys or key in keys:
            variable = re.sub(r"\W", "_", key).upper()
            if variable != key:
                session.warn(f"key {key} transferred to {variable}")
            found[variable] = {"valueFrom": {reference: {"name": name, "key": key}}}
    return found


def _changed_env(
    session: Session, info: Info, container: Object, added: dict[str, Object], removed: list[str]
) -> list[Object]:
    changed = []
    remaining = dict(added)
    for variable in container.get("env") or ():  # A name may repeat, and refer to its earlier value.
        name = variable["name"]
        value = variable.get("value", "")
        if added.get(name, variable).get("value", "") != value and not session.command.switch("overwrite"):
            raise _refusal(info, f"'{name}' already has a value ({value}), and --overwrite is false")
        if name in remaining:
            changed.append(remaining.pop(name))
        elif name not in added and name not in removed:
            changed.append(variable)
    return [*changed, *remaining.values()]


async def _line_of(session: Session, info: Info, container: Object, variable: Object) -> str:
    """One variable for --list; with --resolve, a reference is looked up."""
    name = variable["name"]
    if not variable.get("valueFrom"):
        return f"{name}={variable.get('value', '')}"
    kind, source = next(iter(variable["valueFrom"].items()))
    if session.command.switch("resolve"):
        try:
            return f"{name}={await _resolve(session, info, container, kind, source)}"
        except FAILURES as error:
            session.err(f"error retrieving reference for {name}: {error}\n")
    origin = "invalid valueFrom"
    if kind in REFERENCES:
        origin = f"{REFERENCES[kind].singular} {source['name']}, key {source['key']}"
    elif kind == "fieldRef":
        origin = f"field path {source['fieldPath']}"
    elif kind == "resourceFieldRef":
        origin = f"resource field {source.get('containerName', '')}/{source['resource']}".replace(" /", " ")
    return f"# {name} from {origin}"


async def _resolve(session: Session, info: Info, container: Object, kind: str, source: Object) -> str:
    if kind in REFERENCES:
        is_secret = kind == "secretKeyRef"
        holder = await session.send("get", REFERENCES[kind], session.namespace, source["name"])
        value: str | None = session.printable(holder, ENCODED_MASK).get("data", {}).get(source["key"])
        if value is None:
            what = "secret" if is_secret else "config map"
            raise KubectlError(f"key {source['key']} not found in {what} {source['name']}")
        return b64decode(value).decode(errors="surrogateescape") if is_secret else value
    if kind == "fieldRef":
        path, _, key = source["fieldPath"].removesuffix("']").partition("['")
        if not path.startswith("metadata."):
            raise KubectlError(f"unsupported fieldPath: {path}")
        found = field(info.object, path) or ""
        return str(found.get(key, "") if isinstance(found, dict) else found)
    if kind == "resourceFieldRef":
        amount = quantity.milli(field(container, f"resources.{source['resource']}") or 0)
        return str(-(-amount // (quantity.milli(source.get("divisor", 0)) or 1000)))
    raise KubectlError("invalid valueFrom")
