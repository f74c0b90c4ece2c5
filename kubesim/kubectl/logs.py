"""`kubectl logs`. The API server stores no logs; it fetches them from the kubelet on the Pod's node.

Unlike upstream, it accepts --pod-running-timeout=0, and has one error message for every invalid --since-time.

Upstream: k8s.io/kubectl/pkg/cmd/logs.
"""

import asyncio
from collections.abc import Callable
from contextlib import closing
from functools import partial

from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.resources import PODS
from kubesim.api.session import STDOUT
from kubesim.api.stored import Object
from kubesim.kubectl.builder import Info, list_objects
from kubesim.kubectl.command import Command
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.pods import container_of, pods_of, targets
from kubesim.kubectl.session import Session
from kubesim.sim.clock import format_seconds, parse_timestamp

USAGE = (
    "expected 'logs [-f] [-p] (POD | TYPE/NAME) [-c CONTAINER]'.\n"
    "POD or TYPE/NAME is a required argument for the logs command"
)
LINES_WITH_SELECTOR = 10


async def logs(session: Session) -> None:
    """Prints logs in sequence, or concurrently with -f."""
    command = session.command
    name = _container_named(command)
    options = _options(command)
    sources = [(pod, each) for pod in await _pods(session) for each in _containers(session, pod, name)]
    if not command.switch("follow"):
        for pod, container in sources:
            await _show(session, pod, container, options)
        return
    if len(sources) > max(limit := command.number("max-log-requests") or 0, 1):
        raise KubectlError(
            f"you are attempting to follow {len(sources)} log streams, but maximum allowed concurrency is {limit}, "
            "use --max-log-requests to increase the limit"
        )
    following = [asyncio.ensure_future(_follow(session, *source, options)) for source in sources]
    try:
        await asyncio.gather(*following)
    finally:
        for task in following:
            task.cancel()


def _container_named(command: Command) -> str:
    words = command.arguments
    if len(words) > 2 or not (words or command.flag("selector")):
        raise command.misused(USAGE)
    if words and command.flag("selector"):
        raise command.misused("only a selector (-l) or a POD name is allowed")
    name = words[1] if words[1:] else command.flag("container")
    if name and command.switch("all-containers"):
        raise KubectlError(f"--all-containers=true should not be specified with container name {name}")
    if words[1:] and "container" in command.flags:
        raise KubectlError("only one of -c or an inline [CONTAINER] arg is allowed")
    return name


def _options(command: Command) -> Object:
    """PodLogOptions."""
    seconds = round(command.seconds("since"))
    moment = command.flag("since-time")
    limit = command.number("limit-bytes")
    tail = int(command.flag("tail", str(LINES_WITH_SELECTOR) if command.flag("selector") else "-1"))
    try:
        moment = moment and format_seconds(int(parse_timestamp(moment)))
    except ValueError:
        text = quoted(moment)
        raise KubectlError(
            f'parsing time {text} as "2006-01-02T15:04:05Z07:00": cannot parse {text} as "2006"'
        ) from None
    for is_wrong, words in (
        (bool(seconds and moment), "at most one of `sinceTime` or `sinceSeconds` may be specified"),
        ((limit or 0) < 0, "--limit-bytes must be greater than 0"),
        (seconds < 0, "--since must be greater than 0"),
        (tail < -1, "--tail must be greater than or equal to -1"),
    ):
        if is_wrong:
            raise KubectlError(words)
    given: Object = {"sinceSeconds": seconds, "sinceTime": moment, "limitBytes": limit}
    given |= {name: command.switch(name) for name in ("follow", "previous", "timestamps")}
    return {name: value for name, value in given.items() if value} | ({"tailLines": tail} if tail >= 0 else {})


async def _pods(session: Session) -> list[Object]:
    if session.command.flag("selector"):
        if not (found := await list_objects(session, Info(PODS, session.namespace, ""))):
            session.err(f"No resources found in {session.namespace} namespace.\n")
        return [info.object for info in found]
    try:
        info = (await targets(session, session.command.arguments[:1]))[0]
    except NotFoundError as error:
        raise KubectlError(f'error from server (NotFound): {error} in namespace "{session.namespace}"') from None
    pods = await pods_of(session, info, "get the logs from")
    if len(pods) > 1 and not session.command.switch("all-pods"):
        session.err(f"Found {len(pods)} pods, using pod/{pods[0]['metadata']['name']}\n")
        return pods[:1]
    return pods


def _containers(session: Session, pod: Object, name: str) -> list[str]:
    if not session.command.switch("all-containers"):
        return [container_of(session, pod, name)["name"]]
    fields = ("initContainers", "containers", "ephemeralContainers")
    return [each["name"] for field in fields for each in pod["spec"].get(field, ())]


async def _follow(session: Session, pod: Object, container: str, options: Object) -> None:
    """Follows a log, and retries every second while the container has not started."""
    for _ in range(max(1, round(session.command.seconds("pod-running-timeout")))):
        try:
            return await _show(session, pod, container, options)
        except ApiError as error:
            session.err(f"{error}\n")
        await asyncio.sleep(1)
    raise KubectlError("context deadline exceeded")


async def _show(session: Session, pod: Object, container: str, options: Object) -> None:
    command = session.command
    has_prefix = command.switch("prefix") or command.switch("all-pods")
    prefix = f"[pod/{pod['metadata']['name']}/{container}] " * has_prefix
    try:
        await read_log(session, pod, {"container": container, **options}, prefix=prefix.encode())
    except ApiError as error:
        if not command.switch("ignore-errors"):
            raise
        session.say(f"error: {error}")


async def read_log(
    session: Session, pod: Object, options: Object, write: Callable[[bytes], None] | None = None, prefix: bytes = b""
) -> None:
    """Passes a log to `write` or prints it, in whole lines so that several logs do not interleave within a line."""
    write = write or partial(session.terminal.write, STDOUT)
    metadata = pod["metadata"]
    rest = b""
    with closing(
        await session.client.connect(metadata["name"], "log", metadata["namespace"], verb="get", **options)
    ) as log:
        while (frame := await log.receive()) is not None:
            *lines, rest = (rest + frame.data).split(b"\n")
            if lines:
                write(b"".join(prefix + line + b"\n" for line in lines))
    if rest:
        write(prefix + rest)
