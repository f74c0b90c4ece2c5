"""Helpers for verbs that write objects: annotations, retries and argument parsing."""

import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from kubesim.api import quantity
from kubesim.api.errors import ApiError, ConflictError
from kubesim.api.meta import field, with_fields
from kubesim.api.resources import ROLES, Resource
from kubesim.api.schema import Node, Schema
from kubesim.api.schema.node import OBJECT
from kubesim.api.schema.walk import DecodeError
from kubesim.api.selectors import parse_requirements
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object
from kubesim.api.wire import MERGE_PATCH
from kubesim.kubectl.builder import Info, has_files, select
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.session import Session

VARIABLE = "[-._a-zA-Z][-._a-zA-Z0-9]*"
OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist")
CHANGE_CAUSE = "kubernetes.io/change-cause"
TRIES_ON_CONFLICT = 5
NO_RESOURCE = "one or more resources must be specified as <resource> <name> or <resource>/<name>"


async def objects_to_change(
    session: Session, words: Sequence[str], *, needs_objects: bool = True, latest: bool = True
) -> list[Info]:
    """The objects to change. A step skips reading them where it can, so that a fault hits its write."""
    command = session.command
    check_all(session)
    if command.switch("local") and session.dry_run == "server":
        raise KubectlError("cannot specify --local and --dry-run=server - did you mean --dry-run=client?")
    may_skip = session.is_step and not session.program.reads_first
    reads = needs_objects or not may_skip or is_local_only(session) or bool(command.flag("output"))
    infos = await select(session, words, reads=reads, latest=latest)
    return [info if reads else info._replace(object={}) for info in infos]


def check_all(session: Session) -> None:
    """Rejects --all combined with a selector."""
    command = session.command
    for flag in ("selector", "field-selector"):
        if command.switch("all") and command.flag(flag):
            words = f"cannot set --all and --{flag} at the same time"
            if command.verb.name == "delete":
                words = "setting 'all' parameter but found a non empty selector. "
            raise KubectlError(words)


def check_files(session: Session) -> None:
    """Validates the arguments of a verb that accepts only files."""
    if session.command.arguments:
        raise session.command.misused(f"Unexpected args: [{' '.join(session.command.arguments)}]")
    if not has_files(session):
        raise KubectlError("must specify one of -f and -k")


def is_local_only(session: Session) -> bool:
    """Whether the command must not send its change to the server."""
    return session.dry_run == "client" or session.command.switch("local")


@contextmanager
def error_prefix(session: Session, words: str) -> Iterator[None]:
    """Prefixes an API error with `words` instead of "Error from server". A step gets the ApiError."""
    try:
        yield
    except ApiError as error:
        if session.is_step or not words:
            raise
        raise KubectlError(f"{words} {error}") from error


async def retry_on_conflict[Answer](session: Session, info: Info, write: Callable[[Info], Awaitable[Answer]]) -> Answer:
    """Calls `write`, and retries with the latest object after a conflict. The last conflict is raised."""
    for _ in range(TRIES_ON_CONFLICT - 1):
        with suppress(ConflictError):
            return await write(info)
        info = info._replace(object=await session.send("get", *info[:3]))
    return await write(info)


def annotations_of(obj: Object) -> dict[str, str]:
    """The annotations of an object."""
    return field(obj, "metadata.annotations") or {}


def annotated(obj: Object, key: str, value: str | None) -> Object:
    """The object with an annotation set, or removed if the value is None."""
    return with_fields(obj, {key: value}, "metadata", "annotations")


def with_last_applied(manifest: Object) -> Object:
    """The manifest with a copy of itself in the last-applied-configuration annotation."""
    bare = annotated(manifest, LAST_APPLIED, None)
    return annotated(bare, LAST_APPLIED, to_json(bare) + "\n")


def with_saved_config(session: Session, obj: Object) -> Object:
    """Applies --save-config and --record to an object. An existing last-applied annotation is kept up to date."""
    saves = session.command.switch("save-config") or LAST_APPLIED in annotations_of(obj)
    return with_cause(session, with_last_applied(obj) if saves else obj)


def with_cause(session: Session, obj: Object) -> Object:
    """With --record, stores the command line in the object as the change cause for `rollout history`."""
    command = session.command
    if not command.switch("record"):
        return obj
    flags = [f"--{name}={value}" for name, values in command.flags.items() for value in values if name != "token"]
    return annotated(obj, CHANGE_CAUSE, " ".join(["kubectl", *command.words, *command.rest, *flags]))


async def record(session: Session, info: Info) -> Object | None:
    """Implements --record for a verb whose patch cannot include the annotation. Returns the annotated object."""
    patch = with_cause(session, {})
    return await session.send("patch", *info[:3], patch, patch_type=MERGE_PATCH) if patch else None


def new(resource: Resource, name: str, metadata: Object | None = None, **fields: Any) -> Object:
    """An object to be created."""
    head = {"apiVersion": resource.api_version, "kind": resource.kind}
    return {**head, "metadata": {"name": name, **omit_empty(**metadata or {})}, **omit_empty(**fields)}


def omit_empty(**fields: Any) -> Object:
    """The fields that are not empty, like Go's `omitempty`."""
    return {name: list(value) if isinstance(value, tuple) else value for name, value in fields.items() if value}


def check_built_in(resource: Resource) -> None:
    """Rejects a custom resource, for a verb that needs the kind's Go struct."""
    if resource.custom:
        raise KubectlError(
            f'no kind "{resource.kind}" is registered for version "{resource.api_version}" '
            'in scheme "pkg/scheme/scheme.go:28"'
        )


def typed(resource: Resource, obj: Object) -> Object:
    """An object as its Go struct prints it: with `resources: {}` and the other fields that are never left out."""
    check_built_in(resource)
    try:
        return dict(_with_zeros(Schema.load().prune(resource, obj), Schema.load().node(resource)))
    except DecodeError as error:
        raise KubectlError(f"unable to decode the {resource.kind}: {error}") from None


def _with_zeros(value: Any, node: Node | None) -> Any:
    if isinstance(value, list) and node is not None:
        return [_with_zeros(item, node.item) for item in value]
    if not isinstance(value, dict) or node is None or node.kind != OBJECT:
        return value
    zeros = {name: zero for name, zero in node.always.items() if zero != {} or node.fields[name].kind == OBJECT}
    return {name: _with_zeros(each, node.child(name)) for name, each in (zeros | value).items()}


def names_and_changes(words: Sequence[str], what: str, signs: str = "=") -> tuple[Sequence[str], Sequence[str]]:
    """Splits `pod web a=b c-` before the first word that has one of `signs`, or ends with a dash."""
    are_changes = [any(sign in word[1:] for sign in signs) or word.endswith("-") for word in words]
    at = [*are_changes, True].index(True)
    if not all(are_changes[at:]):
        raise KubectlError(
            f"all resources must be specified before {what} changes: {words[are_changes.index(False, at)]}"
        )
    return words[:at], words[at:]


def pairs(words: Iterable[str], complaint: str) -> dict[str, str]:
    """Parses `a=1`, `b=2` into a dict. `complaint` is the error message, with `{}` for the invalid word."""
    found = {}
    for word in words:
        key, equals, value = word.partition("=")
        if not equals or not key:
            raise KubectlError(complaint.format(word))
        found[key] = value
    return found


def labels_in(text: str) -> dict[str, str]:
    """`app=web,tier=front` as a dict."""
    words = text.split(",") if text else []
    complaint = "unexpected label spec: {}"
    for word in words:
        if word.count("=") > 1:
            raise KubectlError(complaint.format(word))
    return pairs(words, complaint)


def amounts_in(text: str, complaint: str) -> dict[str, str]:
    """`cpu=0.5,memory=1Gi` as a dict of canonical quantities. `complaint` starts the message of a syntax error."""
    found = pairs(text.split(",") if text else (), complaint + " {}, expected <resource>=<value>")
    try:
        return {name: quantity.canonical(value) for name, value in found.items()}
    except ValueError as error:
        raise KubectlError(str(error)) from None


async def post(session: Session, info: Info, obj: Object) -> Object:
    """Creates an object, which may be what `get -o yaml` has printed: its resourceVersion is left out."""
    if session.dry_run == "client":
        return obj
    return await session.send("create", *info[:2], body=with_fields(obj, {"resourceVersion": None}, "metadata"))


def selector_in(text: str) -> Object:
    """`app=web,tier in (a,b)` as a LabelSelector."""
    try:
        requirements = sorted(parse_requirements(text, validates_labels=True))
    except ValueError as error:
        raise KubectlError(f'couldn\'t parse the selector string "{text}": {error}') from None
    labels = {}
    expressions = []
    for key, operator, values in requirements:
        if operator == "=":
            labels[key] = values[0]
        elif operator in OPERATORS:
            expressions.append(omit_empty(key=key, operator=operator, values=sorted(values)))
        else:
            raise KubectlError(f'"{operator}" is not a valid label selector operator')
    return omit_empty(matchLabels=labels, matchExpressions=expressions)


def subjects_of(session: Session, namespace: str = "") -> list[Object]:
    """The subjects of --user, --group and --serviceaccount. `namespace` is the default for ServiceAccounts."""
    command = session.command
    found = [
        {"kind": kind, "apiGroup": ROLES.group, "name": name}
        for kind in ("User", "Group")
        for name in command.values(kind.lower())
    ]
    for text in command.values("serviceaccount"):
        where, _, name = text.partition(":")
        if not (where or namespace) or not name or ":" in name:
            raise KubectlError("serviceaccount must be <namespace>:<name>")
        found.append({"kind": "ServiceAccount", "name": name, "namespace": where or namespace})
    return found


def check_variable(name: str) -> str:
    """Validates the name of an environment variable by kubectl's rule, which is stricter than the server's."""
    if not re.fullmatch(VARIABLE, name):
        raise KubectlError(
            f'"{name}" is not a valid key name: a valid environment variable name must consist of alphabetic '
            "characters, digits, '_', '-', or '.', and must not start with a digit (e.g. 'my.env-name',  or "
            f"'MY_ENV.NAME',  or 'MyEnvName1', regex used for validation is '{VARIABLE}')"
        )
    return name
