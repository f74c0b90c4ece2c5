"""`kubectl exec` and `kubectl attach`: connect the terminal to a process in a container.

Upstream: k8s.io/kubectl/pkg/cmd/exec and attach, k8s.io/client-go/tools/remotecommand.
"""

from collections.abc import Sequence
from contextlib import closing, nullcontext

from kubesim.api import json_codec
from kubesim.api import session as channels
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.kubectl.builder import has_files
from kubesim.kubectl.errors import FAILURES, KubectlError, PlainError
from kubesim.kubectl.logs import read_log
from kubesim.kubectl.pods import container_of, first_pod, pods_of, targets
from kubesim.kubectl.session import Session
from kubesim.kubectl.terminal import Terminal
from kubesim.kubectl.writing import error_prefix
from kubesim.sim import Tasks

DETACH = b"\x10\x11"  # ^P ^Q
RECORDED = (
    "All commands and output from this session will be recorded in container logs, including credentials and "
    "sensitive information passed through the command prompt.\n"
    "If you don't see a command prompt, try pressing enter.\n"
)


async def execute(session: Session) -> None:
    """Starts a program in a container; its exit code is kubectl's."""
    command = session.command
    words = session.command.arguments
    if len(words) > 1 or (words and has_files(session) and not command.has_dashes):
        raise command.misused("exec [POD] [COMMAND] is not supported anymore. Use exec [POD] -- [COMMAND] instead")
    if not words and not has_files(session):
        raise KubectlError("pod, type/name or --filename must be specified")
    if not command.rest:
        raise KubectlError("you must specify at least one command for the container")
    found = await targets(session, words[:1])
    if len(found) > 1:
        raise KubectlError("cannot exec into multiple objects at a time")
    pod = (await pods_of(session, found[0], "attach to"))[0]
    await run_in(session, pod, command.rest, session.terminal, stdin=command.switch("stdin"))


async def run_in(
    session: Session, pod: Object, words: Sequence[str], terminal: Terminal, *, stdin: bool = False
) -> None:
    """Runs a program in the container of -c, with the streams of `terminal`."""
    command = session.command
    _refuse_ended(pod, "exec into")
    name = container_of(session, pod, command.flag("container"), terminal=terminal)["name"]
    tty = stdin and command.switch("tty") and _has_terminal(session)
    await _join(session, pod, "exec", {"container": name, "command": list(words), "stdin": stdin, "tty": tty}, terminal)


async def attach(session: Session) -> None:
    """Attaches to the running main process of a container."""
    words = session.command.arguments
    if not words:
        raise KubectlError("at least 1 argument is required for attach")
    if len(words) > 2:
        seen = f"saw {len(words)}: [{' '.join(words)}]"
        raise KubectlError(f"expected POD, TYPE/NAME, or TYPE NAME, (at most 2 arguments) {seen}")
    pod = (await pods_of(session, (await targets(session, ["/".join(words)]))[0], "attach to"))[0]
    _refuse_ended(pod, "attach")
    await _attach(session, pod, session.command.flag("container"))


async def attach_when_started(session: Session, namespace: str, name: str, container: str) -> None:
    """For `run` and `debug`: waits for a new container and attaches; if it has ended already, prints its log."""

    def state(pod: Object) -> Object:
        statuses = (
            each for field, all_of in pod["status"].items() if field.endswith("ontainerStatuses") for each in all_of
        )
        return next((each["state"] for each in statuses if each["name"] == container), {})

    def has_started(pod: Object) -> bool:
        waits_for = state(pod).get("waiting", {}).get("message")
        if waits_for and session.command.verb.name == "debug" and not session.command.switch("quiet"):
            session.warn(f"container {container}: {waits_for}")
        return bool({"running", "terminated"} & state(pod).keys()) or pod["status"]["phase"] == "Failed"

    pod = await first_pod(session, namespace, Options(field_selector=f"metadata.name={name}"), has_started)
    if "running" in state(pod):
        if session.command.verb.name == "run":  # Attaching shows only new output.
            try:
                await read_log(session, pod, {"container": container})
            except FAILURES as error:
                session.err(f"warning: couldn't fetch pre-attach logs: {error}\n")
        try:
            return await _attach(session, pod, container)
        except FAILURES as error:
            session.err(f"warning: couldn't attach to pod/{name}, falling back to streaming logs: {error}\n")
    return await read_log(session, pod, {"container": container})


async def _attach(session: Session, pod: Object, name: str) -> None:
    stdin = session.command.switch("stdin")
    quiet = session.command.switch("quiet")
    metadata = pod["metadata"]
    try:
        container = container_of(session, pod, name)
    except KubectlError as error:
        raise KubectlError(f"cannot attach to the container: {error}") from None
    if session.command.switch("tty") and not container.get("tty") and not quiet:
        session.err(f"error: Unable to use a TTY - container {container['name']} did not allocate one\n")
    tty = stdin and bool(container.get("tty")) and _has_terminal(session)
    session.err("" if quiet else RECORDED)
    await _join(session, pod, "attach", {"container": container["name"], "stdin": stdin, "tty": tty}, session.terminal)
    if not tty or quiet:
        return
    again = f"'kubectl attach {metadata['name']} -c {container['name']} -n {metadata['namespace']} -i -t'"
    if container in pod["spec"].get("ephemeralContainers", ()):
        session.say(
            "Session ended, the ephemeral container will not be restarted but may be reattached using "
            f"{again} if it is still running"
        )
    else:
        session.say(f"Session ended, resume using {again} command")


def _refuse_ended(pod: Object, doing: str) -> None:
    if (phase := pod["status"]["phase"]) in ("Succeeded", "Failed"):
        raise KubectlError(f"cannot {doing} a container in a completed pod; current phase is {phase}")


def _has_terminal(session: Session) -> bool:
    if not session.terminal.is_tty and not session.command.switch("quiet"):
        session.err("Unable to use a TTY - input is not a terminal or the right kind of file\n")
    return session.terminal.is_tty


async def _join(session: Session, pod: Object, how: str, options: Object, terminal: Terminal) -> None:
    metadata = pod["metadata"]
    tty = options["tty"]
    with error_prefix(session, "unable to upgrade connection:"):
        process = await session.client.connect(
            metadata["name"], how, metadata["namespace"], stdout=True, stderr=not tty, **options
        )
    await relay_streams(process, terminal, stdin=options["stdin"], tty=tty, may_detach=tty and how == "attach")


async def relay_streams(
    process: channels.Session, terminal: Terminal, *, stdin: bool, tty: bool, may_detach: bool = False
) -> None:
    """Copies data in both directions until the process exits and its Status arrives."""
    last_word = b""
    with closing(process), terminal.raw() if tty else nullcontext():
        async with Tasks("kubectl") as tasks:
            if stdin:
                tasks.spawn(_type(terminal, process, may_detach=may_detach), "stdin")
            while (frame := await process.receive()) is not None:
                if frame.channel == channels.ERROR:
                    last_word += frame.data
                elif frame.data and frame.channel in (channels.STDOUT, channels.STDERR):
                    terminal.write(frame.channel, frame.data)
    status = json_codec.loads(last_word) if last_word else channels.SUCCESS
    for cause in status.get("details", {}).get("causes", ()):
        if cause.get("reason") == "ExitCode":
            raise PlainError(f"command terminated with exit code {cause['message']}", int(cause["message"]))
    if status.get("status") != "Success":
        raise KubectlError(status.get("message", ""))


async def _type(terminal: Terminal, process: channels.Session, *, may_detach: bool) -> None:
    before = b""
    while data := await terminal.read():
        if may_detach and DETACH in before[-1:] + data:
            process.close()
            return
        process.send(channels.STDIN, before := data)
        await process.outgoing.drain()
    process.end_channel(channels.STDIN)
