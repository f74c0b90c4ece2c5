"""`kubectl delete`, which returns when the objects are gone, and `replace`, which with --force deletes first.

Upstream: k8s.io/kubectl/pkg/cmd/delete, and replace beside it.
"""

from contextlib import suppress

from kubesim.api.errors import ApiError, ForbiddenError, MethodNotSupportedError, NotFoundError
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.kubectl.builder import Info, continue_on_error, from_files, has_files, read, select
from kubesim.kubectl.command import BOOLEANS
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import DRY_RUN, Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.wait import TIMED_OUT, deadline, in_time, let_controllers_react, until
from kubesim.kubectl.writing import check_all, check_files, post, with_saved_config

REPLACE_SECONDS = 300
IMMEDIATE = (
    "Immediate deletion does not wait for confirmation that the running resource has been terminated. "
    "The resource may continue to run on the cluster indefinitely."
)


async def delete(session: Session) -> None:
    """Deletes what the command line names."""
    command = session.command
    if command.flag("output") not in ("", "name"):
        raise KubectlError(f"unexpected -o output mode: {command.flag('output')}. We only support '-o name'")
    options = delete_options(session, _grace(session))
    check_all(session)
    infos = await select(session, command.arguments, reads=False)
    if not infos and not session.failures:
        session.say("No resources found")
    if infos and command.switch("interactive") and not await _confirmed(session, infos):
        session.say("deletion is cancelled")
        return
    if command.flag("namespace") and not command.switch("all-namespaces") and not all(each.namespace for each in infos):
        session.warn("deleting cluster-scoped resources, not scoped to the provided namespace")
    # A selector implies --ignore-not-found: a listed object may since have been deleted with its owner.
    has_selector = command.switch("all") or command.flag("selector") or command.flag("field-selector")
    ignored = [NotFoundError] if has_selector and "ignore-not-found" not in command.flags else []
    deleted = []
    for info in infos:
        with continue_on_error(session, info, "deleting"), suppress(*ignored):
            deleted.append(await delete_one(session, info, options))
    if command.switch("wait") and not (session.is_step or session.dry_run or session.failures):
        await wait_for_deletion(session, deleted, command.seconds("timeout"))
        await let_controllers_react()


def _grace(session: Session) -> int:
    """The grace period; negative to use the object's default."""
    command = session.command
    grace = int(command.flag("grace-period"))
    is_forced = command.switch("force")
    is_now = command.switch("now")
    if is_now and grace != -1:
        raise KubectlError("--now and --grace-period cannot be specified together")
    if is_forced and (is_now or grace > 0):
        raise KubectlError("--force and --grace-period greater than 0 cannot be specified together")
    if is_forced and grace <= 0:
        session.warn(IMMEDIATE)
        return 0
    return 1 if is_now or grace == 0 else grace


async def _confirmed(session: Session, infos: list[Info]) -> bool:
    session.say(f"You are about to delete the following {len(infos)} resource(s):")
    session.out("".join(f"{info.text}\n" for info in infos) + "Do you want to continue? (y/N): ")
    return (await session.terminal.read()).lower().split()[:1] == [b"y"]


def delete_options(session: Session, grace: int) -> Object:
    """DeleteOptions with the policy of --cascade."""
    word = session.command.flag("cascade", "background")
    if word in BOOLEANS:
        old = word
        word = "background" if BOOLEANS[word] else "orphan"
        words = f"--cascade={old} is deprecated (boolean value) and can be replaced with --cascade={word}."
        session.warn(words, prefix="warning: ")
    if word not in ("background", "foreground", "orphan"):
        raise KubectlError(f'invalid cascade value ({word}). Must be "background", "foreground", or "orphan"')
    options = {"kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": word.title()}
    return with_fields(options, {"gracePeriodSeconds": grace if grace >= 0 else None})


async def delete_one(session: Session, info: Info, options: Object, *, is_quiet: bool = False) -> Info:
    """Deletes an object, prints the result, and returns the object with the server's response."""
    if not info.name:
        raise KubectlError("resource name may not be empty")
    answer = {} if session.dry_run == "client" else await session.send("delete", *info[:3], options)
    done = "force deleted" if options.get("gracePeriodSeconds") == 0 else "deleted"
    where = f" from {info.namespace} namespace" if info.namespace else ""
    line = f'{info.kind} "{info.name}" {done}{where}{DRY_RUN[session.dry_run]}'
    if not is_quiet:
        session.say(info.text if session.command.flag("output") == "name" else line)
    return info._replace(object=answer)


async def wait_for_deletion(session: Session, deleted: list[Info], seconds: float) -> None:
    """Waits until the deleted objects are gone. A user who may delete but not watch does not wait."""
    end = deadline(seconds)
    for info in deleted:
        with suppress(ForbiddenError, MethodNotSupportedError):
            async with in_time(end, f"{TIMED_OUT} on {info.resource.plural}/{info.name}"):
                await _gone(session, info)


async def _gone(session: Session, info: Info) -> None:
    """Waits until an object is gone. It compares UIDs, because a StatefulSet recreates its Pod with the same name."""
    if uid := field(info.object, "metadata.uid"):
        await until(session, info, lambda obj: bool(field(obj, "metadata.uid") != uid))


async def replace(session: Session) -> None:
    """Replaces live objects with those from files."""
    command = session.command
    printer = Printer(session)
    if command.switch("force") or not has_files(session):  # Otherwise arguments are ignored, as upstream.
        check_files(session)
    if command.switch("force"):
        await _replace_by_force(session, printer)
        return
    if int(command.flag("grace-period")) >= 0 or command.seconds("timeout"):
        raise KubectlError(
            f"--{'timeout' if command.seconds('timeout') else 'grace-period'} must have --force specified"
        )
    for info in await from_files(session):
        with continue_on_error(session, info, "replacing"):
            obj = with_saved_config(session, info.object)
            if session.dry_run != "client":
                if not obj["metadata"].get("resourceVersion"):
                    with suppress(ApiError):  # The update will report the error.
                        version = (await read(session, info)).object["metadata"]["resourceVersion"]
                        obj = with_fields(obj, {"resourceVersion": version}, "metadata")
                obj = await session.send("update", *info[:3], obj, subresource=command.flag("subresource"))
            printer.print(obj, "replaced")


async def _replace_by_force(session: Session, printer: Printer) -> None:
    if session.dry_run:
        raise KubectlError("--dry-run can not be used when --force is set")
    infos = await from_files(session)
    deleted = []
    if session.failures:
        return
    if not infos:
        raise KubectlError("no objects passed to replace")
    options = delete_options(session, int(session.command.flag("grace-period")) or 1)
    for info in infos:
        with continue_on_error(session, info, "deleting"), suppress(NotFoundError):
            deleted.append(await delete_one(session, info, options))
    if session.failures:
        return
    await wait_for_deletion(session, deleted, session.command.seconds("timeout") or REPLACE_SECONDS)
    for info in infos:
        with continue_on_error(session, info):
            printer.print(await post(session, info, with_saved_config(session, info.object)), "replaced")
