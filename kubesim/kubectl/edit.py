"""`kubectl edit`: opens objects in the user's editor, and sends the changes as a patch.

If the server rejects the result as invalid, the editor reopens with the errors at the top, until the user saves without
a change. An empty file is invalid, even with --validate=false. Unlike upstream, reformatting the reopened file or
removing the namespace counts as a change.

Upstream: k8s.io/kubectl/pkg/cmd/util/editor/editoptions.go.
"""

import re
from collections.abc import Awaitable, Callable

from kubesim.api.errors import ApiError, InvalidError, NotFoundError
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import to_yaml
from kubesim.kubectl.apply import last_applied, write_last_applied
from kubesim.kubectl.builder import Info, info_of, select
from kubesim.kubectl.documents import Document, contents, objects_in, validate
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import FAILURES, KubectlError, PlainError, namespace_mismatch
from kubesim.kubectl.patches import patch_type_of, two_way
from kubesim.kubectl.printing import Printer, without_managers
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import post, with_cause, with_last_applied, with_saved_config

HEAD = """# Please edit the object below. Lines beginning with a '#' will be ignored,
# and an empty file will abort the edit. If an error occurs while saving this file will be
# reopened with the relevant failures.
#
"""
HEAD_OF_ANNOTATIONS = """# Please edit the 'last-applied-configuration' annotations below.
# Lines beginning with a '#' will be ignored, and an empty file will abort the edit.
#
"""
SOURCE = "edited-file"
ROUNDS_MAX = 100  # A scripted editor could keep changing the text forever.
Save = Callable[[Object], Awaitable[None]]


class RejectedError(KubectlError):
    """An error that the user can fix in the editor."""


async def edit(session: Session) -> None:
    """Edits live objects."""
    command = session.command
    printer = Printer(session)
    found = await select(session, command.arguments, all_by_default=True)
    infos = [info._replace(object=without_managers(info.object)) for info in found]

    async def save(obj: Object) -> None:
        info = _original(infos, obj)
        patch = two_way(
            info.object, with_cause(session, with_last_applied(obj) if command.switch("save-config") else obj)
        )
        if patch and command.switch("output-patch"):
            session.say(f"Patch: {to_json(patch)}")
        printer.print(await _send(session, info, patch) if patch else obj, "edited" if patch else "skipped")

    if not session.failures:
        await _converse(session, infos, HEAD, save)


async def edit_last_applied(session: Session) -> None:
    """Edits the last-applied-configuration annotation."""
    printer = Printer(session)
    found = await select(session, session.command.arguments, all_by_default=True)
    infos = [info._replace(object=manifest) for info in found if (manifest := last_applied(info.object))]

    async def save(obj: Object) -> None:
        info = _original(infos, obj)
        if obj != info.object:
            await write_last_applied(session, info._replace(object=obj))
        printer.print(obj, "skipped" if obj == info.object else "edited")

    if found and not infos:
        raise KubectlError(
            "no last-applied-configuration annotation found on resources, to create the annotation, use command "
            "`kubectl apply set-last-applied --create-annotation`"
        )
    if not session.failures:
        await _converse(session, infos, HEAD_OF_ANNOTATIONS, save)


async def edit_and_create(session: Session, info: Info, printer: Printer) -> None:
    """`create --edit`."""

    async def save(obj: Object) -> None:
        edited = await info_of(session, Document(obj, SOURCE))
        _check_namespace(info, obj)
        printer.print(await post(session, edited, with_saved_config(session, obj)), "created")

    await _converse(session, [info], HEAD, save)


async def _converse(session: Session, infos: list[Info], head: str, save: Save) -> None:
    if not infos:
        raise KubectlError("edit cancelled, no objects found")
    objects = [info.object for info in infos]
    is_json = session.command.flag("output") == "json"
    whole = objects[0] if len(objects) == 1 else {"apiVersion": "v1", "kind": "List", "metadata": {}, "items": objects}
    name, text = (
        ("kubectl-edit.json", to_json(whole, indent=4) + "\n") if is_json else ("kubectl-edit.yaml", to_yaml(whole))
    )
    reasons = ""
    try:
        for _ in range(ROUNDS_MAX):
            edited = await session.terminal.edit(name, text if is_json else head + reasons + text)
            before, text = text, re.sub(r"(?m)^#.*\n?", "", edited)
            if reasons and text == before:
                break
            reasons = await _save_all(session, text, infos, save)
            if not reasons:
                return
        raise KubectlError("Edit cancelled, no valid changes were saved.")
    except FAILURES as error:
        is_changed = text not in (to_yaml(whole), to_json(whole, indent=4) + "\n")
        path = session.terminal.keep(name, text) if is_changed else ""
        if path and isinstance(error, PlainError):
            raise PlainError(f"{error}\nYou can run `kubectl replace -f {path}` to try this update again.") from None
        session.err(path and f'A copy of your changes has been stored to "{path}"\n')
        raise


async def _save_all(session: Session, text: str, infos: list[Info], save: Save) -> str:
    """Saves the edited objects. If the editor must be reopened, returns the comment lines that explain why."""
    try:
        objects = [obj for content in contents(text, SOURCE) for obj in objects_in(content, SOURCE)]
        validate(objects[0] if objects else None, SOURCE)
    except KubectlError as error:
        session.err(f'error: {infos[0].resource.qualified} "{infos[0].name}" is invalid\n')
        return f"# The edited file had a syntax error: {error}\n#\n"
    if objects == [info.object for info in infos]:
        session.err("Edit cancelled, no changes made.\n")
        return ""
    reasons = ""
    for obj in objects:
        try:
            await save(obj)
        except RejectedError as error:
            reasons += "".join(f"# {line}\n" for line in str(error).splitlines()) + "#\n"
    return reasons


def _original(infos: list[Info], obj: Object) -> Info:
    metadata = obj["metadata"]
    alike = [info for info in infos if all(info.object.get(key) == obj.get(key) for key in ("apiVersion", "kind"))]
    named = [info for info in alike if info.name == metadata.get("name")]
    if not named:
        raise KubectlError("At least one of apiVersion, kind and name was changed")
    original = next((info for info in named if info.namespace == metadata.get("namespace")), named[0])
    _check_namespace(original, obj)
    return original


def _check_namespace(original: Info, obj: Object) -> None:
    namespace = obj["metadata"].get("namespace")
    if namespace and original.namespace and namespace != original.namespace:
        raise namespace_mismatch(namespace, original.namespace)


async def _send(session: Session, info: Info, patch: Object) -> Object:
    which = f'{info.resource.qualified} "{info.name}"'
    part = session.command.flag("subresource")
    try:
        return await session.send("patch", *info[:3], patch, subresource=part, patch_type=patch_type_of(info.resource))
    except InvalidError as error:
        session.err(f"error: {which} is invalid\n")
        causes = [f"* {each.get('field')}: {each.get('message')}" for each in (error.details or {}).get("causes", ())]
        raise RejectedError("\n".join([f"{which} was not valid:", *causes])) from None
    except NotFoundError:
        raise KubectlError(f"{which} could not be found on the server") from None
    except ApiError as error:
        raise PlainError(f"error: {which} could not be patched: {error}") from None
