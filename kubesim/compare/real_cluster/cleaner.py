"""Runs the cleanup of a run and of earlier ones, and keeps the failures for the end of the command.

with collecting_failed_cleanups() as failed:
...  # Any number of sessions.
print("\\n".join(failed.report()))
"""

import asyncio
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path

from kubesim.api.conditions import has_terminated
from kubesim.api.meta import field
from kubesim.api.resources import NAMESPACES, PODS
from kubesim.api.stored import Stored
from kubesim.api.wire import Options
from kubesim.client.client import Client
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster import cleanup
from kubesim.compare.real_cluster.drivers import Driver
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.heartbeat import SILENCE_SECONDS, still_running
from kubesim.compare.real_cluster.interruption import run_uninterrupted
from kubesim.compare.real_cluster.journal import Undo, read_undo
from kubesim.compare.real_cluster.retrying_transport import RetryingTransport
from kubesim.compare.real_cluster.safety import RUN_LABEL, is_created_by
from kubesim.sim.clock import Clock, parse_timestamp
from kubesim.sim.loop import NANOSECONDS_PER_SECOND
from kubesim.system.processes import is_running

OVERDUE_SECONDS = 30  # A Pod that still runs this long after its deletionTimestamp is stuck.
INTERRUPTED = "it was interrupted"


class FailedCleanups:
    """The cleanups that a command could not finish. `kubeconfig` is the file that the user has named."""

    def __init__(self, kubeconfig: Path | None = None) -> None:
        self.kubeconfig = kubeconfig
        self.by_namespace: dict[str, list[str]] = {}  # The lines of the report.

    def __bool__(self) -> bool:
        return bool(self.by_namespace)

    def report(self) -> list[str]:
        """The problems, and the commands that finish each cleanup."""
        return [line for lines in self.by_namespace.values() for line in lines]


_FAILED: ContextVar[FailedCleanups] = ContextVar("kubesim_failed_cleanups")


@contextmanager
def collecting_failed_cleanups(kubeconfig: Path | None = None) -> Iterator[FailedCleanups]:
    """Collects the failures of all sessions. The caller must report them, and must not exit with 0."""
    failed = FailedCleanups(kubeconfig)
    with _FAILED.set(failed):
        yield failed


class Cleaner:
    """Cleans up one cluster. `replay_options` are those that `kubesim replay --clean-up` needs for it."""

    def __init__(
        self, client: Client, access: Access, driver: Driver, replay_options: Sequence[str], speed: float,
        clock: Clock, tell: Callable[[str], None],
    ) -> None:  # fmt: skip
        self._client = client
        self._retrying = Client(RetryingTransport(client.transport, speed, tell), client.name)
        self._access = access
        self._driver = driver
        self._replay_options = replay_options
        self._speed = speed
        self._clock = clock
        self._tell = tell
        self._failed = _FAILED.get(FailedCleanups())

    async def clean(self, namespace: str, undo: Undo) -> list[str]:
        """Undoes one run, even if the caller is cancelled. Returns the problems."""
        return await run_uninterrupted(self._clean(namespace, undo))

    def skip(self, namespace: str, undo: Undo) -> None:
        """Leaves the cleanup of one run to the user, who gets its commands."""
        self._note_result(namespace, undo, [INTERRUPTED])

    async def clean_leftovers(self, *, everything: bool = False) -> list[str]:
        """Cleans up after the ended runs of this machine; with `everything`, also after those of other machines."""
        found = await self._run_namespaces()
        running = {
            each.name: f"its process {pid} is still running"
            for each in found
            if (pid := cleanup.local_owner(each)) and is_running(pid)
        }
        if everything:
            running |= await self._running_elsewhere(found)
        problems: list[str] = []
        for namespace in found:
            reasons = [reason for name, reason in running.items() if is_created_by(name, namespace.object)]
            if reasons and everything:
                self._tell(f"keeping the namespace {namespace.name}, because {reasons[0]}")
            elif everything or cleanup.is_abandoned(namespace):
                self._tell(f"an earlier run has left the namespace {namespace.name} behind")
                problems += await self.clean(namespace.name, read_undo(namespace.object))
            elif not reasons and _is_terminating(namespace):
                await self._wait_for_pods(namespace)
        return problems

    async def _running_elsewhere(self, namespaces: Sequence[Stored]) -> dict[str, str]:
        """The namespaces of the runs that are in progress on other machines, each with the reason for keeping it."""
        foreign = [each for each in namespaces if cleanup.is_of_another_machine(each)]
        if not foreign:
            return {}
        self._tell(f"waiting {SILENCE_SECONDS:g} s, to see whether the runs of other machines have ended")
        names = await still_running(self._client, foreign, self._speed)
        return dict.fromkeys(names, "it is still in use on another machine")

    async def retry_own(self) -> None:
        """Repeats the failed cleanups of this process. Raises RealClusterError if a node may still be changed."""
        if not self._failed:
            return
        for namespace in await self._run_namespaces():
            if namespace.name not in self._failed.by_namespace or not cleanup.is_own(namespace):
                continue
            undo = read_undo(namespace.object)
            if await self.clean(namespace.name, undo) and (undo.nodes or undo.repairs()):
                raise RealClusterError(f"the cleanup of {namespace.name} has failed, which could change the result")

    async def _run_namespaces(self) -> Sequence[Stored]:
        return (await self._client.list(NAMESPACES, options=Options(label_selector=RUN_LABEL))).items

    async def _wait_for_pods(self, namespace: Stored) -> None:
        """The Pods of a run that was killed during its cleanup would count as the load of their nodes."""
        if not await self._has_ending_pods(namespace):
            return
        self._tell(f"waiting until the Pods of an earlier run in the namespace {namespace.name} have terminated")
        with suppress(TimeoutError):
            async with asyncio.timeout(cleanup.GONE_SECONDS_MAX):
                while await self._has_ending_pods(namespace):  # noqa: ASYNC110
                    await asyncio.sleep(cleanup.POLL_SECONDS)

    async def _has_ending_pods(self, namespace: Stored) -> bool:
        pods = (await self._client.list(PODS, namespace.name)).items
        now = self._clock.unix_ns() / NANOSECONDS_PER_SECOND
        return any(_can_still_end(pod, namespace, now) for pod in pods)

    async def _clean(self, namespace: str, undo: Undo) -> list[str]:
        problems = ["internal error"]
        try:
            problems = await cleanup.clean(self._retrying, self._driver, namespace, undo, self._tell)
        except asyncio.CancelledError:
            problems = [INTERRUPTED]
            raise
        finally:
            self._note_result(namespace, undo, problems)
        return problems

    def _note_result(self, namespace: str, undo: Undo, problems: list[str]) -> None:
        self._failed.by_namespace.pop(namespace, None)
        if problems:
            self._failed.by_namespace[namespace] = self._report(namespace, undo, problems)
            self._tell(f"warning: not everything could be cleaned up: {'; '.join(problems)}")

    def _report(self, namespace: str, undo: Undo, problems: list[str]) -> list[str]:
        file = self._failed.kubeconfig
        kubeconfig = ["--kubeconfig", str(file)] if file else []
        commands = cleanup.manual_commands(self._access, self._driver, namespace, undo, kubeconfig)
        replay = ["kubesim", "replay", "--clean-up", *kubeconfig, "--context", self._access.context]
        return [
            f"The cleanup of {namespace} has failed: {'; '.join(problems)}. To finish it manually:",
            *(f"  {command}" for command in commands),
            f"or: {shlex.join([*replay, *self._replay_options])}",
        ]


def _can_still_end(pod: Stored, namespace: Stored, now: float) -> bool:
    """Whether a Pod of a terminating namespace occupies a node, and is not stuck."""
    if not field(pod.object, "spec.nodeName") or has_terminated(pod.object):
        return False
    deleted = pod if _is_terminating(pod) else namespace
    return now < parse_timestamp(deleted.object["metadata"]["deletionTimestamp"]) + OVERDUE_SECONDS


def _is_terminating(stored: Stored) -> bool:
    return bool(field(stored.object, "metadata.deletionTimestamp"))
