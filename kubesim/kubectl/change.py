"""Verbs that send one small patch: `patch`, `label`, `annotate` and `scale`.

Upstream: the packages of these names in k8s.io/kubectl/pkg/cmd.
"""

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError, UnsupportedMediaTypeError
from kubesim.api.files import encoding_of
from kubesim.api.meta import field, merged, with_fields
from kubesim.api.validation.metadata import label_value
from kubesim.api.wire import JSON_PATCH, MERGE_PATCH
from kubesim.kubectl.builder import Info, continue_on_error, has_files
from kubesim.kubectl.documents import from_yaml
from kubesim.kubectl.earlier_rules import EarlierRule
from kubesim.kubectl.errors import KubectlError, aggregate, quoted
from kubesim.kubectl.patches import PATCH_TYPES, patched
from kubesim.kubectl.printing import Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.wait import deadline, in_time
from kubesim.kubectl.writing import (
    CHANGE_CAUSE,
    NO_RESOURCE,
    is_local_only,
    names_and_changes,
    new,
    objects_to_change,
    record,
    retry_on_conflict,
    with_cause,
)

Changes = dict[str, str | None]  # None removes a key.
POLL_SECONDS = 1


async def patch(session: Session) -> None:
    """Sends the patch that is given on the command line."""
    command = session.command
    printer = Printer(session, tells_dry_run=False)
    patch_type = PATCH_TYPES.get(command.flag("type").lower())
    if patch_type is None:
        raise KubectlError(f"--type must be one of [json merge strategic], not {quoted(command.flag('type'))}")
    content = _patch_of(session)
    part = command.flag("subresource")
    if session.is_step and not isinstance(content, list if patch_type == JSON_PATCH else dict):
        raise KubectlError(f"patch needs -p with {'a list of operations' if patch_type == JSON_PATCH else 'an object'}")
    if command.switch("local") and command.arguments:
        raise KubectlError("cannot specify --local and server resources")
    infos = await objects_to_change(session, command.arguments, needs_objects=False, latest=False)
    _check_has_objects(session, infos)
    for info in infos:
        with continue_on_error(session, info):
            try:
                if is_local_only(session):
                    obj = patched(info.object, content, patch_type)
                else:
                    obj = await session.send("patch", *info[:3], content, subresource=part, patch_type=patch_type)
                    annotated = await record(session, info)
                    obj = annotated if annotated and not session.dry_run else obj
            except UnsupportedMediaTypeError as error:
                kind = f"{info.resource.api_version}, Kind={info.resource.kind}"
                raise KubectlError(f"{patch_type} is not supported by {kind}: {error}") from None
            printer.print(obj, "patched (no change)" if obj == info.object else "patched")


def _check_has_objects(session: Session, infos: list[Info]) -> None:
    if not (infos or session.failures or session.follows(EarlierRule.CHANGES_NO_OBJECTS)):
        raise KubectlError(f"no objects passed to {session.command.verb.name}")


def _patch_of(session: Session) -> Any:
    text = session.command.flag("patch")
    path = session.command.flag("patch-file")
    if text and path:
        raise KubectlError("cannot specify --patch and --patch-file together")
    if not text and not path:
        raise KubectlError("must specify --patch or --patch-file containing the contents of the patch")
    if path:
        data = session.read_file(path, "unable to read patch file: ")
        text = data.decode(encoding_of(data), errors="replace")
    try:
        return json_codec.loads(text)
    except ValueError:
        if text.lstrip().startswith("{"):  # The real kubectl treats it as JSON and sends it.
            raise BadRequestError("invalid JSON patch") from None
    try:
        return from_yaml(text)
    except ValueError as error:
        raise KubectlError(f"unable to parse {quoted(session.command.flag('patch'))}: {error}") from None


# -- labels and annotations ---------------------------------------------------------------------------


async def label(session: Session) -> None:
    """`key=value` sets a label, `key-` removes it."""
    await _change_metadata(session, "label", _labeled)


async def annotate(session: Session) -> None:
    """`key=value` sets an annotation, `key-` removes it."""
    await _change_metadata(session, "annotation", _annotated)


def _labeled(session: Session, info: Info, changes: Changes) -> str:
    """The word to print for a change of labels."""
    present = field(info.object, "metadata.labels") or {}
    if taken := _taken(session, present, changes):
        raise KubectlError(aggregate(f"{words}, and --overwrite is false" for words in taken))
    if not info.object:  # It was not read; see `objects_to_change`.
        return "labeled" if any(value is not None for value in changes.values()) else "unlabeled"
    for key in (key for key, value in changes.items() if value is None and key not in present):
        session.out("" if is_local_only(session) else f"label {quoted(key)} not found.\n")
    removals = {value is None for key, value in changes.items() if present.get(key) != value}
    if not removals:
        return "not labeled"
    if len(removals) > 1:
        return "modified"
    return "unlabeled" if True in removals else "labeled"


def _annotated(session: Session, info: Info, changes: Changes) -> str:
    if taken := _taken(session, field(info.object, "metadata.annotations") or {}, {**changes, CHANGE_CAUSE: None}):
        raise KubectlError(f"--overwrite is false but found the following declared annotation(s): {'; '.join(taken)}")
    return "annotated"


def _taken(session: Session, present: dict[str, str], changes: Changes) -> list[str]:
    keys = [key for key, value in changes.items() if value is not None and present.get(key, value) != value]
    return (
        [] if session.command.switch("overwrite") else [f"'{key}' already has a value ({present[key]})" for key in keys]
    )


async def _change_metadata(session: Session, what: str, outcome: Callable[[Session, Info, Changes], str]) -> None:
    command = session.command
    printer = Printer(session)
    names, words = names_and_changes(command.arguments, what)
    changes = _changes(words, what)
    lists = command.switch("list")
    version = command.flag("resource-version")
    if lists and printer.format:
        raise KubectlError("--list and --output may not be specified together")
    if not names and not has_files(session):
        raise KubectlError(NO_RESOURCE)
    if not changes and not lists:
        raise KubectlError(f"at least one {what} update is required")
    infos = await objects_to_change(session, names, needs_objects=lists or not command.switch("overwrite"))
    selects = command.switch("all") or command.flag("selector") or command.flag("field-selector")
    is_single = len(infos) <= 1 and not selects
    if version and not is_single:
        raise KubectlError("--resource-version may only be used with a single resource")
    patch = with_fields({"metadata": {f"{what}s": changes}}, {"resourceVersion": version or None}, "metadata")
    for info in infos:
        with continue_on_error(session, info):
            done = outcome(session, info, changes)
            obj = merged(info.object, patch)
            if lists:
                head = f"Listing {what}s for {info.resource.kind}.{info.resource.group}/{info.name}:\n"
                lines = [f"{key}={value}\n" for key, value in sorted(obj["metadata"][f"{what}s"].items())]
                session.out("".join(lines) if is_single else " ".join([head, *lines]))
                continue
            if done == "not labeled":
                obj = info.object
            elif not is_local_only(session):
                obj = await session.send("patch", *info[:3], with_cause(session, patch), patch_type=MERGE_PATCH)
            printer.print(obj, done)


def _changes(words: Sequence[str], what: str) -> Changes:
    removed = [word[:-1] for word in words if "=" not in word]
    added = dict(word.split("=", 1) for word in words if "=" in word)
    for key, value in added.items() if what == "label" else ():
        if "=" in value:
            raise KubectlError(f"invalid label spec: {key}={value}")
        if problems := label_value(value):
            raise KubectlError(f"invalid label value: {quoted(f'{key}={value}')}: {';'.join(problems)}")
    if both := ", ".join(key for key in removed if key in added):
        which = (
            "a label in the same command"
            if what == "label"
            else f"the following annotation(s) in the same command: {both}"
        )
        raise KubectlError(f"can not both modify and remove {which}")
    return {**dict.fromkeys(removed), **added}


# -- scale --------------------------------------------------------------------------------------------


async def scale(session: Session) -> None:
    """Sets the number of replicas through the `scale` subresource."""
    command = session.command
    printer = Printer(session)
    replicas = int(command.flag("replicas"))
    if replicas < 0:
        raise KubectlError("The --replicas=COUNT flag is required, and COUNT must be greater than or equal to 0")
    infos = await objects_to_change(session, command.arguments, needs_objects=False, latest=False)
    _check_has_objects(session, infos)
    if command.flag("resource-version") and len(infos) > 1:
        raise KubectlError("cannot use --resource-version with multiple resources")
    for info in infos:
        if not is_local_only(session):
            await _set_replicas(session, info, replicas)
            await record(session, info)
        if command.seconds("timeout") and not session.dry_run:
            await _wait_for_replicas(session, info, replicas)
        obj = info.object or new(info.resource, info.name)
        printer.print(obj if info.resource.custom else with_fields(obj, {"replicas": replicas}, "spec"), "scaled")


async def _wait_for_replicas(session: Session, info: Info, replicas: int) -> None:
    end = deadline(session.command.seconds("timeout"))
    async with in_time(end, f'timed out waiting for "{info.name}" to be synced'):
        while field(await session.send("get", *info[:3], subresource="scale"), "status.replicas") != replicas:  # noqa: ASYNC110
            await asyncio.sleep(POLL_SECONDS)


async def _set_replicas(session: Session, info: Info, replicas: int) -> None:
    if int(session.command.flag("current-replicas")) >= 0 or session.command.flag("resource-version"):
        await retry_on_conflict(session, info, partial(_update_scale, session, replicas))
    else:
        patch = {"spec": {"replicas": replicas}}
        await session.send("patch", *info[:3], patch, subresource="scale", patch_type=MERGE_PATCH)


async def _update_scale(session: Session, replicas: int, info: Info) -> None:
    """Updates the Scale object if it matches --current-replicas and --resource-version."""
    count = int(session.command.flag("current-replicas"))
    version = session.command.flag("resource-version")
    present = await session.send("get", *info[:3], subresource="scale")
    current = field(present, "spec.replicas") or 0
    revision = present["metadata"]["resourceVersion"]
    if count >= 0 and count != current:
        raise KubectlError(f"Expected replicas to be {count}, was {current}")
    if version and version != revision:
        raise KubectlError(f"Expected resource version to be {version}, was {revision}")
    await session.send("update", *info[:3], with_fields(present, {"replicas": replicas}, "spec"), subresource="scale")
