"""What the simulated and the real runs of a repeated test have in common: their limits, and how they end."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from traceback import walk_stack
from typing import Any, NoReturn, cast

from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.http_requests import HttpRequest
from kubesim.api.resources import NAMESPACES
from kubesim.api.wire import Request
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.compare.real_cluster.drivers import Driver, Operation, operations, undo_of
from kubesim.compare.real_cluster.drivers.driver import UNDOES
from kubesim.compare.real_cluster.renaming import QUESTIONS, WRITES, is_cluster_wide
from kubesim.scenario.spec.schema import Fault
from kubesim.testing.clusters import QUIET_SECONDS
from kubesim.testing.conditions.over_time import PRESENT, SCOPE, ConditionScope
from kubesim.testing.repeating.activity import Activity
from kubesim.testing.repeating.cluster import PortableCluster
from kubesim.testing.repeating.limits import NotPortable, only_simulated, why_no_fault, why_no_path, why_no_request
from kubesim.testing.repeating.verdict import Ending
from kubesim.testing.test_run.places import first_own_line
from kubesim.testing.test_run.world import World

SETTLE_SECONDS_MAX = 120


class PortableWorld(World):
    """A world with a `PortableCluster`. It checks the test's conditions, but not the invariants of kubesim."""

    saves_counterexamples = False
    activity: Activity

    def __init__(self, options: dict[str, Any], driver: Driver, *, may_disrupt: bool) -> None:
        super().__init__(options)
        self.refusal = ""  # Why the run does not count.
        self.refused_at = ""  # The test's line, if that is the cause.
        self.ending: Ending | None = None
        self.faults: dict[Operation, Fault] = {}
        self.writes_cluster_wide = False
        self._driver = driver
        self._may_disrupt = may_disrupt
        self._conditions = ConditionScope()
        self._injected: list[Operation] = []
        self._portable: PortableCluster | None = None
        self._running: asyncio.Task[Any] | None = None

    @property
    def cluster(self) -> SimCluster:
        """The cluster, which is ready for the test's first action."""
        if self._portable is None:
            self._portable = self._connect()
            self.activity = Activity(self._portable.observer)
            self._ending.callback(PRESENT.reset, PRESENT.set(cast("SimCluster", self._portable)))
            self._ending.callback(SCOPE.reset, SCOPE.set(self._conditions))
        return cast("SimCluster", self._portable)

    @property
    def sim(self) -> NoReturn:
        """A real cluster has no Simulation."""
        self.refuse(only_simulated("the fixture sim"))

    def run[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Runs `work` to its end, unless the run is refused first."""
        if self.refusal:
            work.close()
            raise NotPortable(self.refusal)
        return super().run(self._unless_refused(work))

    def abort(self, reason: str) -> None:
        """Ends the run for a reason outside the test."""
        self.refusal = self.refusal or reason
        if self._running is not None:
            self._running.cancel()

    def refuse(self, reason: str) -> NoReturn:
        """Ends the run at the test's current line."""
        if not self.refusal:
            self.refused_at = first_own_line(walk_stack(None))
        self.abort(reason)
        raise NotPortable(self.refusal)

    async def send[Sent: Request | HttpRequest, Result](
        self, request: Sent, sending: Callable[[Sent], Awaitable[Result]]
    ) -> Result:
        """Sends a request if it is allowed."""
        reason = (
            why_no_request(request, may_disrupt=self._may_disrupt)
            if isinstance(request, Request)
            else why_no_path(request)
        )
        if self.refusal or reason:
            self.refuse(reason)
        is_refused = False
        try:
            return await self._send(request, sending)
        except ApiError as error:
            is_refused = not isinstance(error, NotFoundError)  # A slow cluster may not have created the object yet.
            raise
        finally:
            if isinstance(request, Request) and request.verb in WRITES and request.resource.group not in QUESTIONS:
                self.writes_cluster_wide |= is_cluster_wide(request) and request.resource != NAMESPACES
                self.activity.note_write(is_refused=is_refused)

    def check(self, *, allows_faults: bool = False) -> None:
        """Decides the test's conditions, after the cluster has settled."""
        del allows_faults
        if self._portable is None:
            return
        if self._conditions.listeners and self._settles:
            with suppress(NotReachedError):
                self.run(self._portable.settle(QUIET_SECONDS, timeout_seconds=SETTLE_SECONDS_MAX))
        self.run(self._conditions.decide())

    def check_now(self) -> None:
        """kubesim's invariants are not checked."""

    def end_conditions(self) -> None:
        """Also notes the state in which the run has ended, before a fixture cleans up."""
        self._conditions.end()
        if self.ending is None and self._portable is not None:
            self.ending = Ending()
            with suppress(NotPortable, Exception):  # A task of the test may fail too. The first failure counts.
                self.ending = self.run(self._find_ending())

    def story(self) -> str:
        """A repeated run has no report."""
        return ""

    def explain(self, *_: object, **__: object) -> None:
        """A repeated run saves no counterexample."""
        self.end_conditions()

    def _admit_fault(self, verb: str, arguments: dict[str, Any]) -> Operation | None:
        """Refuses a fault that is not allowed. Returns None if it is already in effect, or has nothing to undo."""
        names = [value for name, value in arguments.items() if name != "one_way"]
        fields = {verb: names[0] if len(names) == 1 else names, "oneWay": arguments.get("one_way", False)}
        fault = Fault.model_validate(fields)
        found = operations(fault)
        if found is None:
            self.refuse(f"the fault {verb} of {' and '.join(names)} cannot be injected into a real cluster")
        operation = found[0]
        why_not = why_no_fault(operation, self._injected, self._driver, may_disrupt=self._may_disrupt)
        if reason := self.refusal or why_not:
            self.refuse(reason)
        repairs = undo_of(self._injected)
        has_effect = operation in repairs if verb not in UNDOES else undo_of([operation])[0] not in repairs
        if not has_effect:
            return None
        self._injected.append(operation)
        self.faults[operation] = fault
        return operation

    async def _unless_refused[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        self._running = asyncio.current_task()
        try:
            return await work
        except asyncio.CancelledError:
            if not self.refusal:
                raise
            raise NotPortable(self.refusal) from None
        finally:
            self._running = None

    async def _find_ending(self) -> Ending:
        return await self.activity.ending()

    def _connect(self) -> PortableCluster:
        raise NotImplementedError

    async def _send[Sent: Request | HttpRequest, Result](
        self, request: Sent, sending: Callable[[Sent], Awaitable[Result]]
    ) -> Result:
        return await sending(request)
