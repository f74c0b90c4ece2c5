"""`kubectl wait`, and waiting in other verbs. Timeouts use the event loop's clock, which may be virtual.

Upstream: k8s.io/kubectl/pkg/cmd/wait, and UntilWithSync in k8s.io/client-go/tools/watch.
"""

import asyncio
import re
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing, suppress
from functools import partial

from msgspec.structs import replace

from kubesim.api.errors import ExpiredError, NotFoundError, TransportError, not_found
from kubesim.api.go_text import go_text, go_type
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.wire import BOOKMARK, DELETED, Options
from kubesim.kubectl.builder import Info, continue_on_error, list_objects, named, read, select
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.printing import Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.templates import relaxed, values_at
from kubesim.sim.loop import SimLoop

Holds = Callable[[Object], bool]  # Called with {} for an object that does not exist.
TIMED_OUT = "timed out waiting for the condition"
POLL_SECONDS = 0.5
RETRY_SECONDS = 1.0
EXAMPLE = "--for=jsonpath='{.status.readyReplicas}'"


async def wait(session: Session) -> None:
    """Waits until every object meets every condition; --timeout is for all of them together."""
    command = session.command
    printer = Printer(session)
    words = [word.lower() if word.lower() in ("create", "delete") else word for word in command.values("for")]
    if not words:
        raise KubectlError("unrecognized condition: []")
    conditions = [_condition(word) for word in words]
    seconds = command.seconds("timeout")
    end = deadline(seconds)
    if "create" in words or "delete" in words:
        infos = await _existing(session, end, waits="create" in words)
    else:
        infos = await select(session, command.arguments)
    if not (infos or session.failures or "delete" in words):
        raise KubectlError("no matching resources found")
    for info in infos:
        name = f"{info.resource.plural}/{info.name}"
        with continue_on_error(session, info):
            for holds in conditions:
                obj = info.object
                if not seconds and not holds(obj):
                    raise KubectlError(f"condition not met for {name}")
                if seconds:
                    async with in_time(end, f"{TIMED_OUT} on {name}"):
                        obj = await until(session, info, holds)
                printer.print(obj or info.object, "condition met")
    if "delete" in words:
        await let_controllers_react()
    if seconds:
        await let_proxies_catch_up(session)


async def let_proxies_catch_up(session: Session) -> None:
    """Ends a successful wait. In virtual time, the next command would otherwise overtake kube-proxy every time."""
    if not session.failures and session.program.wait_for_proxies is not None:
        await session.program.wait_for_proxies()


async def let_controllers_react() -> None:
    """Finishes the current instant of virtual time, in which a controller may replace a deleted object.

    A real controller does that before the next kubectl process has started.
    """
    loop = asyncio.get_running_loop()
    if isinstance(loop, SimLoop):
        await loop.end_of_instant()


async def _existing(session: Session, end: float | None, *, waits: bool) -> list[Info]:
    """The named objects that exist. With `waits`, waits until all of them do."""
    wanted = await named(session, session.command.arguments)
    async with in_time(end):
        while True:
            found: list[list[Info]] = []
            for info in wanted:
                with suppress(NotFoundError):
                    found.append(
                        await list_objects(session, info) if info.is_collection else [await read(session, info)]
                    )
            if not waits or (len(found) == len(wanted) and any(found)):
                return [info for infos in found for info in infos]
            if not session.command.seconds("timeout"):
                raise KubectlError(TIMED_OUT)
            await asyncio.sleep(POLL_SECONDS)


def _condition(word: str) -> Holds:
    if word in ("create", "delete"):
        return lambda obj: bool(obj) == (word == "create")
    if word.startswith("condition="):
        name, equals, status = word.lower().removeprefix("condition=").partition("=")
        return partial(has_condition, name, status if equals else "true")
    if not word.startswith("jsonpath="):
        raise KubectlError(f"unrecognized condition: {quoted(word)}")
    path, *values = re.split(r"(?<!=)=(?!=)", word.removeprefix("jsonpath="))
    if len(values) > 1:
        raise KubectlError(f"jsonpath wait format must be {EXAMPLE}=3 or {EXAMPLE}")
    wanted = "".join(values).strip("'\"")
    if values and not wanted:
        raise KubectlError(f"jsonpath wait has to have a value after equal sign, like {EXAMPLE}=3")
    if not path:
        raise KubectlError("jsonpath expression cannot be empty")
    return partial(_has_value, relaxed(path), wanted)


def has_condition(name: str, status: str, obj: Object) -> bool:
    """Whether a condition has a status, both in lower case. Conditions from an older generation are ignored."""
    conditions = field(obj, "status.conditions") or []
    if not isinstance(conditions, list):
        found = f"{go_text(conditions)} is of the type {go_type(conditions)}"
        raise KubectlError(f".status.conditions accessor error: {found}, expected []interface{{}}")
    for condition in conditions:
        if str(field(condition, "type")).lower() == name:
            observed = condition.get("observedGeneration", obj["status"].get("observedGeneration"))
            is_stale = isinstance(observed, int) and observed < obj["metadata"].get("generation", 0)
            return not is_stale and str(condition.get("status")).lower() == status
    return False


def _has_value(path: str, wanted: str, obj: Object) -> bool:
    found = values_at(obj, path)
    if len(found) > 1:
        raise KubectlError("given jsonpath expression matches more than one value")
    if not found or not wanted:
        return bool(found)
    if isinstance(found[0], dict | list):
        raise KubectlError("jsonpath leads to a nested object or list which is not supported")
    return go_text(found[0]).strip() == wanted.strip()


async def until(session: Session, info: Info, holds: Holds) -> Object:
    """Watches one object until `holds`, and returns it. Keeps waiting while the API server is unavailable."""
    options = Options(field_selector=f"metadata.name={info.name}")
    is_first = True
    while True:
        with suppress(ExpiredError, TransportError):
            found = await session.client.list(info.resource, info.namespace, options)
            if holds(obj := found.items[0].object if found.items else {}):
                return obj
            if is_first and not obj:
                raise not_found(info.resource, info.name)
            is_first, since = False, replace(options, resource_version=str(found.revision))
            with closing(await session.client.watch(info.resource, info.namespace, since)) as stream:
                while events := await stream.next():
                    for event in events:
                        obj = {} if event.type == DELETED else event.stored.object
                        if event.type != BOOKMARK and holds(obj):
                            return obj
        await asyncio.sleep(RETRY_SECONDS)


def deadline(seconds: float) -> float | None:
    """The event loop time at which a timeout expires; None if the timeout is not positive."""
    return asyncio.get_running_loop().time() + seconds if seconds > 0 else None


@asynccontextmanager
async def in_time(end: float | None, words: str = TIMED_OUT) -> AsyncIterator[None]:
    """Raises KubectlError at the deadline."""
    try:
        async with asyncio.timeout_at(end):
            yield
    except TimeoutError:
        raise KubectlError(words) from None
