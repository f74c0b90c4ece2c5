"""`kubectl apply` and `diff`: update objects to match their manifests.

Client-side apply stores the last applied manifest in an annotation, and `patches` computes a three-way merge from it,
the new manifest and the live object. With --server-side the manifest is sent unchanged, and managedFields track who
owns each field.

Upstream: k8s.io/kubectl/pkg/cmd/apply and diff, k8s.io/client-go/util/csaupgrade. Left out: ApplySets.
"""

from contextlib import suppress
from functools import partial, reduce
from typing import Any

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, ConflictError, InvalidError, NotFoundError
from kubesim.api.meta import field, merged, with_fields
from kubesim.api.resources import SERVED, Resource
from kubesim.api.schema import Schema
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH
from kubesim.api.yaml_writer import to_yaml
from kubesim.kubectl import patches
from kubesim.kubectl.builder import (
    Info,
    continue_on_error,
    from_files,
    info_of,
    list_objects,
    matching,
    read,
    resource_of,
    select,
)
from kubesim.kubectl.documents import Document
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import FAILURES, KubectlError, with_source
from kubesim.kubectl.printing import Printer, without_managers
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import (
    TRIES_ON_CONFLICT,
    annotated,
    annotations_of,
    check_all,
    check_files,
    new,
    post,
    retry_on_conflict,
    with_cause,
    with_last_applied,
)
from kubesim.sim.clock import date_of

PRUNED = ("cm", "ep", "pvc", "po", "rc", "secret", "svc", "job", "cj", "ing", "ds", "deploy", "rs", "sts", "ns", "pv")
SERVER_SIDE_MANAGER = "kubectl"
NOT_APPLIED_BEFORE = (
    f"resource {{}} is missing the {LAST_APPLIED} annotation which is required by kubectl apply. kubectl apply should "
    "only be used on resources created declaratively by either kubectl create --save-config or kubectl apply. The "
    "missing annotation will be patched automatically."
)
PRUNES_ALL = (
    "all resources selected for prune without explicitly passing --all. To prune all resources, pass the --all flag. "
    "If you did not mean to prune all resources, specify a label selector"
)
PRUNES_CLUSTER = (
    "Deprecated: kubectl apply will no longer prune non-namespaced resources by default when used with the --namespace "
    "flag in a future release. To preserve the current behaviour, list the resources you want to target explicitly in "
    "the --prune-allowlist flag."
)
CONFLICT_ADVICE = """
Please review the fields above--they currently have other managers. Here
are the ways you can resolve this warning:
* If you intend to manage all of these fields, please re-run the apply
  command with the `--force-conflicts` flag.
* If you do not intend to manage all of the fields, please edit your
  manifest to remove references to the fields that should keep their
  current managers.
* You may co-own fields by updating your manifest to match the existing
  value; in this case, you'll become the manager if the other manager(s)
  stop managing the field (remove it from their configuration).
See https://kubernetes.io/docs/reference/using-api/server-side-apply/#conflicts"""


async def apply(session: Session) -> None:
    """Applies every object of the files, and then prunes."""
    printer = Printer(session)
    _check(session)
    prunable = await _prunable(session)
    infos = await from_files(session)
    applied = []
    if not infos and not session.failures:
        raise KubectlError("no objects passed to apply")
    # Errors from reading the files are printed first.
    session.failures[:] = [(0, error) for _, error in session.failures]
    for info in infos:
        with continue_on_error(session, info):
            obj, outcome = await apply_one(session, info)
            _warn_if_deleting(session, obj)
            applied.append(obj)
            if printer.format in ("", "name"):
                printer.print(obj, outcome)
    if session.failures:
        return
    if printer.format not in ("", "name"):
        whole = {"kind": "List", "apiVersion": "v1", "metadata": {}, "items": applied}
        Printer(session, is_typed=len(applied) > 1).print(whole if len(applied) > 1 else applied[0])
    for info in await _left_over(session, prunable, applied):
        await _delete(session, info, waits=False)
        printer.print(info.object, "pruned")


def _check(session: Session) -> None:
    command = session.command
    dry_run = session.dry_run
    check_files(session)
    check_all(session)
    on_server, is_forced = map(command.switch, ("server-side", "force"))
    prunes = command.switch("prune") and command.verb.name == "apply"
    for is_wrong, words in (
        (command.switch("force-conflicts") and not on_server, "--force-conflicts only works with --server-side"),
        (
            on_server and dry_run == "client",
            "--dry-run=client doesn't work with --server-side (did you mean --dry-run=server instead?)",
        ),
        (on_server and is_forced, "--force cannot be used with --server-side"),
        (dry_run == "server" and is_forced, "--dry-run=server cannot be used with --force"),
        (prunes and is_forced, "--force cannot be used with --prune"),
        (prunes and not (command.switch("all") or command.flag("selector")), PRUNES_ALL),
        (
            prunes and on_server,
            "--prune is in alpha and doesn't currently work on objects created by server-side apply",
        ),
        (command.flag("subresource") and not on_server, "--subresource can only be specified for --server-side"),
    ):
        if is_wrong:
            raise KubectlError(words)


async def apply_manifest(session: Session, manifest: Object) -> str:
    """Applies an object that does not come from a file, and returns the line to print."""
    info = await info_of(session, Document(manifest, ""))
    return f"{info.text} {(await apply_one(session, info))[1]}"


async def apply_one(session: Session, info: Info) -> tuple[Object, str]:
    """Applies one manifest. Returns the object, and `created`, `configured`, `unchanged` or `serverside-applied`."""
    manifest = with_cause(session, info.object)
    source = "" if session.is_step else info.source
    if not info.name and (prefix := manifest["metadata"].get("generateName")):
        raise KubectlError(f"from {prefix}: cannot use generate name with apply")
    if session.command.switch("server-side"):
        return await _apply_on_server(session, info._replace(object=manifest)), "serverside-applied"
    modified = with_last_applied(manifest)
    try:
        live = await _live(session, info)
    except (ApiError, KubectlError) as error:
        raise with_source(error, f"retrieving current configuration of:\n{info}\nfrom server for:", source) from None
    if not live:
        try:
            return await post(session, info, _without_nulls(modified)), "created"
        except ApiError as error:
            raise with_source(error, "creating", source) from None
    if LAST_APPLIED not in annotations_of(live):
        session.warn(NOT_APPLIED_BEFORE.format(f"{info.resource.plural}/{info.name}"))
    patch: Object = {}
    try:
        patch = _patch_for(session, modified, live)
        obj = await _send_patch(session, info._replace(object=live, source=source), patch, modified) if patch else live
    except (ApiError, KubectlError) as error:
        raise with_source(
            error, f"applying patch:\n{to_json(patch) if patch else ''}\nto:\n{info}\nfor:", source
        ) from None
    return obj, "configured" if patch else "unchanged"


def _warn_if_deleting(session: Session, obj: Object) -> None:
    if field(obj, "metadata.deletionTimestamp"):
        session.warn(f"Detected changes to resource {obj['metadata']['name']} which is currently being deleted.")


async def _live(session: Session, info: Info) -> Object:
    if not info.name:
        raise KubectlError("resource name may not be empty")
    try:
        return await session.send("get", *info[:3])
    except NotFoundError:
        return {}


def _without_nulls(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _without_nulls(item) for name, item in value.items() if item is not None}
    return [_without_nulls(item) for item in value] if isinstance(value, list) else value


def last_applied(obj: Object) -> Object:
    """The manifest in an object's annotation; {} if it has none."""
    with suppress(ValueError):
        if isinstance(manifest := json_codec.loads(annotations_of(obj).get(LAST_APPLIED) or "{}"), dict):
            return manifest
    raise KubectlError(f"the annotation {LAST_APPLIED} is an invalid JSON document")


def _patch_for(session: Session, modified: Object, live: Object) -> Object:
    original = last_applied(live)
    patch = patches.three_way(original, modified, live)
    if not session.command.switch("overwrite") and original:
        theirs = patches.three_way(original, annotated(live, LAST_APPLIED, None), {**live, **original})
        if patches.conflicts(patch, theirs, Schema.load().kind(live["apiVersion"], live["kind"])):
            changes = to_yaml(without_managers(theirs))
            raise KubectlError(
                f"patch:\n{to_yaml(patch)}\nconflicts with changes made from original to current:\n{changes}"
            )
    return patch


async def _send_patch(session: Session, live: Info, patch: Object, modified: Object) -> Object:
    """Sends the patch. With --force, recreates an object that cannot be patched, or restores it if that fails."""
    patch_type = patches.patch_type_of(live.resource)
    if session.dry_run == "client":
        return patches.patched(live.object, patch, patch_type)
    try:
        return await session.send("patch", *live[:3], patch, patch_type=patch_type)
    except ApiError as error:
        if not (isinstance(error, ConflictError | InvalidError) and session.command.switch("force")):
            raise with_source(error, "patching", live.source) from None
    await _delete(session, live, waits=True)
    try:
        return await post(session, live, modified)
    except ApiError:
        await post(session, live, live.object)
        raise


async def _delete(session: Session, info: Info, *, waits: bool) -> None:
    from kubesim.kubectl.delete import delete_one, delete_options, wait_for_deletion  # Imported lazily: rarely needed.

    options = delete_options(session, int(session.command.flag("grace-period")))
    deleted = await delete_one(session, info, options, is_quiet=True)
    if waits:
        await wait_for_deletion(session, [deleted], session.command.seconds("timeout"))


# -- on the server ------------------------------------------------------------------------------------


async def _apply_on_server(session: Session, info: Info) -> Object:
    try:
        obj = await _send_manifest(session, info, _manager(session))
    except ConflictError as error:
        raise KubectlError(f"{error}{CONFLICT_ADVICE}") from None
    if LAST_APPLIED not in annotations_of(obj) or session.dry_run:
        return obj
    try:
        return await _take_over(session, info, obj)
    except ApiError as error:
        session.warn(
            "server rejected managed fields migration to Server-Side Apply. This is non-fatal and will be retried "
            f"next time you apply. Error: {error}"
        )
        return obj


def _manager(session: Session) -> str:
    return session.command.flags.get("field-manager", [SERVER_SIDE_MANAGER])[-1]


async def _send_manifest(session: Session, info: Info, manager: str) -> Object:
    if not info.name:
        raise KubectlError("resource name may not be empty")
    options = replace(session.options, field_manager=manager, force=session.command.switch("force-conflicts"))
    part = session.command.flag("subresource")
    return await session.send(
        "patch", *info[:3], info.object, subresource=part, patch_type=APPLY_PATCH, options=options
    )


async def _take_over(session: Session, info: Info, obj: Object) -> Object:
    """Takes over the fields owned by client-side apply. Otherwise a field removed from the manifest would remain."""
    manager = _manager(session)
    if manager == SERVER_SIDE_MANAGER and not _annotation_owners(obj, "Apply"):
        metadata = {"namespace": info.namespace, "annotations": {LAST_APPLIED: annotations_of(obj)[LAST_APPLIED]}}
        keeper = info._replace(object=new(info.resource, info.name, metadata))
        obj = await _send_manifest(session, keeper, "kubectl-last-applied")
    if await retry_on_conflict(session, info._replace(object=obj), partial(_inherit_fields, session)):
        return await _send_manifest(session, info, manager)
    return obj


async def _inherit_fields(session: Session, live: Info) -> bool:
    """Rewrites managedFields, if client-side apply still has an entry there. Returns whether it had."""
    obj = live.object
    manager = _manager(session)
    former = _annotation_owners(obj, "Update")
    if not former:
        return False
    entries = [entry for entry in obj["metadata"]["managedFields"] if entry not in former]
    own = [entry for entry in entries if (entry["manager"], entry["operation"]) == (manager, "Apply")][:1]
    fields = reduce(merged, [entry["fieldsV1"] for entry in own + former])
    heir = {**(own + former)[0], "manager": manager, "operation": "Apply", "fieldsV1": fields}
    values = {
        "managedFields": [heir, *(entry for entry in entries if entry not in own)],
        "resourceVersion": obj["metadata"]["resourceVersion"],
    }
    patch = [{"op": "replace", "path": f"/metadata/{name}", "value": value} for name, value in values.items()]
    await session.send("patch", *live[:3], patch, patch_type=JSON_PATCH)
    return True


def _annotation_owners(obj: Object, operation: str) -> list[Object]:
    return [
        entry
        for entry in obj["metadata"].get("managedFields", ())
        if entry["operation"] == operation
        and f"f:{LAST_APPLIED}" in (field(entry, "fieldsV1.f:metadata.f:annotations") or ())
    ]


# -- pruning ------------------------------------------------------------------------------------------


async def _prunable(session: Session) -> list[Resource]:
    """The resources that --prune considers."""
    if not session.command.switch("prune"):
        return []
    found = []
    for text in session.command.values("prune-allowlist"):
        if text.count("/") != 2:
            raise KubectlError(f"invalid GroupVersionKind format: {text}, please follow <group/version/kind>")
        api_version, _, kind = text.removeprefix("core/").removeprefix("/").rpartition("/")
        resource = await resource_of(session, {"apiVersion": api_version, "kind": kind})
        if resource is None:
            raise KubectlError(f'no matches for kind "{kind}" in version "{api_version}"')
        found.append(resource)
    if not found:
        session.log("W", "prune.go:71", PRUNES_CLUSTER)
    return found or [row for word in PRUNED if (row := matching(SERVED, word))]


async def _left_over(session: Session, resources: list[Resource], applied: list[Object]) -> list[Info]:
    """Previously applied objects that are no longer in any file, in the namespaces that were applied to."""
    uids = {obj["metadata"].get("uid") for obj in applied}
    namespaces = {session.command.flag("namespace"), *(obj["metadata"].get("namespace", "") for obj in applied)}
    found: list[Info] = []
    for namespace in [*sorted(namespaces - {""}), ""]:
        for resource in (row for row in resources if row.namespaced == bool(namespace)):
            found += await list_objects(session, Info(resource, namespace, ""))
    return [
        info
        for info in found
        if LAST_APPLIED in annotations_of(info.object) and info.object["metadata"]["uid"] not in uids
    ]


# -- the annotation itself ----------------------------------------------------------------------------


async def view_last_applied(session: Session) -> None:
    """Prints the last applied manifests."""
    output = session.command.flag("output")
    if output not in ("json", "yaml"):
        raise session.command.misused(
            f"Unexpected -o output mode: {output}, the flag 'output' must be one of yaml|json"
        )
    for info in await select(session, session.command.arguments):
        if manifest := session.printable(last_applied(info.object) or {}):
            session.out(to_yaml(manifest) if output == "yaml" else to_json(manifest, indent=2, sort=False) + "\n")


async def set_last_applied(session: Session) -> None:
    """Updates the last-applied-configuration annotation from files, and changes nothing else."""
    printer = Printer(session)
    for info in await select(session, (), latest=False):
        live = (await read(session, info)).object
        if not last_applied(live) and not session.command.switch("create-annotation"):
            raise KubectlError(
                f"no last-applied-configuration annotation found on resource: {info.name}, to create the annotation, "
                "run the command with --create-annotation"
            )
        if last_applied(live) == info.object:
            session.say(f"set-last-applied {info.name}: no changes required.")
        else:
            printer.print(
                live if session.dry_run == "client" else await write_last_applied(session, info), "configured"
            )


async def write_last_applied(session: Session, info: Info) -> Object:
    """Sets `info.object` as the last applied manifest of the live object."""
    patch = annotated({}, LAST_APPLIED, to_json(info.object) + "\n")
    return await session.send("patch", *info[:3], patch, patch_type=MERGE_PATCH)


# -- diff ---------------------------------------------------------------------------------------------


async def diff(session: Session) -> int:
    """Prints what apply would change, using a server-side dry run. Exit code 1 means differences, and 2 an error."""
    session.options = replace(session.options, dry_run=True)
    texts = []
    try:
        _check(session)
        versions = [(info, *await _before_and_after(session, info)) for info in await from_files(session)]
        texts = [_difference(session, *each) for each in versions]
        results = [after for _, _, after in versions]
        for obj in results:
            _warn_if_deleting(session, obj)
        for info in await _left_over(session, await _prunable(session), results):
            texts.append(_difference(session, info, info.object, {}))
    except FAILURES as error:
        session.fail(error)
    if session.failures:
        return 2
    session.out("".join(sorted(texts)))
    return int(any(texts))


async def _before_and_after(session: Session, info: Info) -> tuple[Object, Object]:
    """The live object, and the object as it would be after apply."""
    for _ in range(TRIES_ON_CONFLICT):
        with suppress(ConflictError):
            return await _dry_run(session, info, locks=True)
    name = f"{info.resource.group}/{info.resource.version}, Kind={info.resource.kind}: {info.name}"
    session.log("W", "diff.go:723", f"Object ({name}) keeps changing, diffing without lock")
    return await _dry_run(session, info, locks=False)


async def _dry_run(session: Session, info: Info, *, locks: bool) -> tuple[Object, Object]:
    live = await _live(session, info)
    if session.command.switch("server-side"):  # Upstream uses no optimistic locking here either.
        return live, await _send_manifest(session, info, _manager(session))
    if not live:
        return live, await post(session, info, info.object)
    patch = patches.three_way(last_applied(live), annotated(info.object, LAST_APPLIED, None), live)
    if locks:  # Otherwise a status update by a controller since the read would appear in the diff.
        patch = with_fields(patch, {"resourceVersion": live["metadata"]["resourceVersion"]}, "metadata")
    return live, await session.send("patch", *info[:3], patch, patch_type=patches.patch_type_of(info.resource))


def _difference(session: Session, info: Info, before: Object, after: Object) -> str:
    from difflib import unified_diff

    command = session.command
    row = info.resource
    if row.gvk == ("v1", "Secret") and (session.program.masks_secrets or not command.switch("show-secrets")):
        masked_before = _masked(session, before, after, "before")
        after = _masked(session, after, before, "after")
        before = masked_before
    shown = [obj if command.switch("show-managed-fields") else without_managers(obj) for obj in (before, after)]
    old, now = (to_yaml(obj).splitlines(keepends=True) if obj else [] for obj in shown)
    name = f"{row.group}.{row.version}.{row.kind}.{info.namespace}.{info.name}".removeprefix(".")
    paths = f"/tmp/LIVE-1/{name}", f"/tmp/MERGED-1/{name}"  # The real kubectl runs `diff` on two temporary directories.
    date = f"{date_of(session.now_ns()):%Y-%m-%d %H:%M:%S.%f}000 +0000"
    lines = "".join(unified_diff(old, now, *paths, date, date))
    return lines and f"diff -u -N {' '.join(paths)}\n{lines}"


def _masked(session: Session, secret: Object, other: Object, when: str) -> Object:
    """A Secret with masked values, which only show whether they differ from those of the other Secret."""
    data = {
        key: "***" if other.get("data", {}).get(key, value) == value else f"*** ({when})"
        for key, value in secret.get("data", {}).items()
    }
    return with_fields(session.printable(secret), {"data": data or None})
