"""One run of a test under `simulate`: a fresh cluster, the operator, the test, and what must hold at the end.

After the test the cluster settles; then everything that the test made is deleted, and what the operator made for it has
to go, too. A test that makes nothing gets a usual life. What is not yet as it should be is given `PATIENCE_SECONDS`: an
operator that retries after a minute, or looks again every ten, is right.
"""

from __future__ import annotations

import asyncio
import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kubesim.api.errors import InvalidError, NotFoundError
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, REPLICA_SETS, SERVICES, STATEFUL_SETS, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.cluster import ADMIN, NotReachedError, SimCluster
from kubesim.cluster.reader import UnknownKindError
from kubesim.kubectl import KubectlError
from kubesim.sim import Chance, DeadlockError, LivelockError, Process, run
from kubesim.sim.orders import DelayedOrder, PriorityOrder
from kubesim.testing import fault as verbs
from kubesim.testing.conditions import PRESENT
from kubesim.testing.container import Container
from kubesim.testing.custom_kind import SIZES, CustomKind
from kubesim.testing.drawn import Drawn, Ending
from kubesim.testing.ending import Left, compare, ending_of, left_behind
from kubesim.testing.errors import BrokenInvariantError, MistakeError
from kubesim.testing.fault import Fault, Seen
from kubesim.testing.operator_process import OperatorProcess, has_owner
from kubesim.testing.others import PatientCluster
from kubesim.testing.programs import Program
from kubesim.testing.steps import still_there
from kubesim.testing.story import Story

QUIET_SECONDS = 30
# The latter where even a run without faults is never quiet.
SETTLE_SECONDS = 900
RESTLESS_SECONDS = 60
PATIENCE_SECONDS = 660
LATER_SECONDS = 7  # The run with other draws begins so much later, so that its dates differ, too.
GENERATIONS_MAX = 20
SERVING = (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, REPLICA_SETS, SERVICES)  # They hold no data that is worth keeping.

Make = Callable[..., Any]


class Subject(NamedTuple):
    """What is under test. `operator` is a class or function, or the name of a process that every cluster has."""

    test: Callable[..., Awaitable[None]]
    operator: Make | str
    kinds: Sequence[CustomKind]
    options: Mapping[str, Any]  # Of the SimCluster.
    rules: Sequence[Object] = ()  # What the operator may do, as in a ClusterRole; by default everything.
    keeps: Sequence[Resource] | None = None  # Kinds whose objects may outlive what they were made for, if it is said.
    rests: bool | None = None  # Whether nothing may change once its work is done, if it is said.
    is_slow: bool = False  # It was seen to finish its work minutes after the cluster was quiet.

    @property
    def name(self) -> str:
        """What the operator's process is called: `website-controller`."""
        if isinstance(self.operator, str):
            return self.operator
        name = getattr(self.operator, "__name__", "operator")
        return "".join(f"-{each.lower()}" if each.isupper() else each for each in name).strip("-_").replace("_", "-")


class Run(NamedTuple):
    """How a run went. `failure` is None if all was well."""

    failure: BaseException | None
    story: Story
    seen: Seen
    ending: Ending
    steps: Sequence[tuple[int, str]]  # What the test and the faults did, and when.
    has_usual_life: bool
    difference: str  # From the ending of the run without faults.
    later: Ending  # In the run with other draws: how it is long after the end.
    left: Sequence[Left]  # What has outlived the objects that it was made for.
    is_restless: bool  # The cluster was never quiet.


class Baseline(NamedTuple):
    """What runs with faults are compared with: the run without, and what differs even between such runs."""

    run: Run
    drawn: Drawn


class Play:
    """Plays a subject once, with these faults; a run that has any is held against a baseline."""

    def __init__(
        self, subject: Subject, planned: Sequence[Fault], arguments: Mapping[str, Any], baseline: Baseline | None = None
    ) -> None:
        self._subject = subject
        self._baseline = baseline
        self._draws = sum(fault.number for fault in planned if fault.verb == verbs.DRAWS)
        self._difference = ""
        self._later: Ending = {}
        self._left: Sequence[Left] = ()
        self._is_restless = baseline is not None and baseline.run.is_restless
        self._planned = planned
        self._arguments = {name: value for name, value in arguments.items() if name != LIFE}
        self._life: Mapping[str, Any] = arguments.get(LIFE) or {}
        self._story: Story | None = None
        self._process: OperatorProcess | None = None
        self._ending: Ending = {}
        self._has_usual_life = False
        self._failure: BrokenInvariantError | None = None

    def run(self) -> Run:
        """Plays it to its end."""
        shuffled = next((fault.number for fault in self._planned if fault.verb == verbs.ORDER), None)
        order = order_of(self._planned)
        failure: BaseException | None = None
        try:
            run(lambda: self._live(order), permute_seed=shuffled, order=order)
        except (KeyboardInterrupt, SystemExit, MistakeError):
            raise
        except BaseException as error:
            if self._story is None or self._process is None:
                raise  # Not a matter of the operator: the cluster or its kinds are not as they should be.
            failure = self._failure or error
        assert self._story is not None, "set as soon as there is a cluster"
        assert self._process is not None
        seen = self._process.seen(order, waits=not self._has_usual_life)
        steps = self._process.steps.told
        end = (self._difference, self._later, self._left, self._is_restless)
        return Run(failure, self._story, seen, self._ending, steps, self._has_usual_life, *end)

    async def _live(self, order: DelayedOrder | PriorityOrder) -> None:
        options = dict(self._subject.options)
        options["seed"] = options.get("seed", 0) + self._draws
        cluster = PatientCluster(**options)
        PRESENT.set(cluster)
        story = Story(cluster)
        async with cluster:
            for kind in self._subject.kinds:
                await cluster.apply(kind.definition)
            if self._subject.rules:
                await allow(cluster, self._subject.name, self._subject.rules)
            await cluster.run_for(1 + LATER_SECONDS * self._draws)
            process = OperatorProcess(cluster, self._subject.name, self._planned, self._fail)
            self._story = story
            self._process = process
            try:
                await self._play(cluster, process, order)
            except BaseException as error:
                if not isinstance(error, DeadlockError | LivelockError):
                    await story.catch_up()
                raise

    async def _play(self, cluster: SimCluster, process: OperatorProcess, order: DelayedOrder | PriorityOrder) -> None:
        for name in filter(None, (process.name, process.replica)):
            self._install(cluster, name)
        if isinstance(order, DelayedOrder):
            installed = cluster.faults.find(process.name)
            order.life = lambda: installed.life if isinstance(installed, Process) else None
        process.begin()
        await self._test(cluster, process)
        if not process.steps.made:
            self._has_usual_life = True
            await usual_life(cluster, self._subject.kinds, **self._life)
        if self._subject.is_slow:
            await asyncio.sleep(PATIENCE_SECONDS)
        await self._settled(cluster, process)
        if await process.lose_objects():
            await self._settled(cluster, process)
        await self._judge(cluster, process)
        if not self._draws and not self._difference:
            await self._end(cluster, process)

    async def _test(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Plays the test's body. Where that fails even without faults, it says if the reason lies elsewhere."""
        try:
            await self._subject.test(cluster, **self._arguments)
        except (AssertionError, NotReachedError) as error:
            if not self._planned:
                check_start(process)
                if not process.steps.seen and not process.writes:
                    raise MistakeError(f"it has created nothing, so the operator has no work ({error})") from error
            raise
        except (KubectlError, InvalidError, UnknownKindError, NameError, ImportError) as error:
            if self._planned or process.writes:
                raise
            raise MistakeError(str(error)) from error

    async def _judge(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Notes how the run has ended, and how that differs from the baseline."""
        roots = [resource for resource, _ in process.steps.roots]

        def is_unfinished() -> bool:
            self._ending = ending_of(cluster, process.made, roots)
            if self._baseline is None:
                return bool(failing_handlers(process))
            self._difference = compare(self._baseline.run.ending, self._ending, self._baseline.drawn)
            return bool(self._difference)

        await patiently(is_unfinished)
        if self._baseline is None:
            check_start(process)
        if self._draws:
            await asyncio.sleep(PATIENCE_SECONDS)
            self._later = ending_of(cluster, process.made, roots)

    async def _settled(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Lets time pass until nothing changes any more, or only what an operator with a timer changes."""
        while True:
            await process.whole()
            try:
                seconds = RESTLESS_SECONDS if self._is_restless else SETTLE_SECONDS
                await cluster.settle(QUIET_SECONDS, timeout_seconds=seconds)
            except NotReachedError:
                is_new = self._baseline is not None and not self._is_restless
                if is_new or self._subject.rests or (self._subject.rests is None and is_in_a_fight(process)):
                    what = f"{process.name} or what it set off writes again and again"
                    raise BrokenInvariantError(f"the cluster is never quiet for {QUIET_SECONDS} s: {what}") from None
                self._is_restless = True
            if process.is_whole:  # Else something has happened to it meanwhile.
                return

    def _install(self, cluster: SimCluster, name: str) -> None:
        """Starts the operator; one that every cluster has is started again, so that it speaks through its process."""
        operator = self._subject.operator
        if isinstance(operator, str):
            if name not in cluster.faults.targets():
                raise MistakeError(f'"{name}" is neither a Python command nor a process of the cluster')
            cluster.faults.crash(name)
            cluster.faults.restart(name)
        else:
            user = ClientCertificate(self._subject.name) if self._subject.rules else ADMIN
            cluster.add(name, lambda client: component(operator, cluster, Client(client.transport, name, user)))

    async def _end(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Deletes what the test has made, and looks what stays."""
        roots = process.steps.roots
        for resource, key in roots:
            namespace, _, name = key.rpartition("/")
            try:
                await cluster.client.delete(resource, name, namespace)
            except NotFoundError:
                continue
        await self._settled(cluster, process)
        await patiently(lambda: self._what_stays(cluster, process) is not None or self._may_still_go())
        if (error := self._what_stays(cluster, process)) is not None:
            if self._baseline is None:
                check_start(process)
            raise error

    def _may_still_go(self) -> bool:
        """Whether a run without faults has left something, which a periodic clean-up may yet remove."""
        return self._baseline is None and bool(self._left)

    def _what_stays(self, cluster: SimCluster, process: OperatorProcess) -> BrokenInvariantError | None:
        roots = process.steps.roots
        keeps = self._subject.keeps
        for resource, key in roots:
            if (stored := cluster.get(resource, key)) is not None and stored.uid == roots[resource, key].uid:
                return still_there(resource, stored)
        made = {place: stored for place, stored in process.made.items() if place[0] not in (keeps or ())}
        wrong = self._left = left_behind(cluster, made, roots.values())
        if self._baseline is not None:  # What it removes when all goes well, it means to remove.
            usual, now = (Counter(each.resource for each in left) for left in (self._baseline.run.left, wrong))
            periodic = self._baseline.drawn.periodic
            more = [kind for kind in now - usual if not (usual[kind] and kind.kind in periodic)]
            wrong = [each for each in wrong if each.resource in more and each not in self._baseline.run.left]
        elif keeps is None:  # A backup may stay. But where other objects have an owner, a Service lacks one by mistake.
            owns = any(has_owner(stored.object) for stored in made.values())
            wrong = [each for each in wrong if each.is_stuck or (owns and each.resource in SERVING)]
        if not wrong:
            return None
        hint = "" if self._planned else " (if it is meant to stay, name its kind in `keeps`)"
        return BrokenInvariantError(f"{process.name} leaves behind {'; '.join(each.text for each in wrong)}{hint}")

    def _fail(self, error: BrokenInvariantError) -> None:
        """Ends the run, whatever the operator does with errors."""
        if self._failure is not None:
            return  # It is about to end.
        self._failure = error
        asyncio.get_running_loop().call_exception_handler({"message": str(error), "exception": error})


def order_of(planned: Sequence[Fault]) -> DelayedOrder | PriorityOrder:
    """In which order things happen that are ready at the same time; by default as they became ready."""
    for fault in planned:
        if fault.verb == verbs.PRIORITIES:
            return PriorityOrder(Chance(fault.number).stream("priorities"))
    return DelayedOrder(next((fault.number for fault in planned if fault.verb == verbs.DELAY), 0))


async def allow(cluster: SimCluster, user: str, rules: Sequence[Object]) -> None:
    """Lets a user do what these rules say, and nothing else."""
    group = "rbac.authorization.k8s.io"
    about = {"apiVersion": f"{group}/v1", "metadata": {"name": user}}
    subject = {"kind": "User", "name": user, "apiGroup": group}
    role = {"kind": "ClusterRole", "name": user, "apiGroup": group}
    await cluster.apply({**about, "kind": "ClusterRole", "rules": list(rules)})
    await cluster.apply({**about, "kind": "ClusterRoleBinding", "subjects": [subject], "roleRef": role})


async def patiently(is_unfinished: Callable[[], bool]) -> None:
    """Gives an operator time for what it has not done yet."""
    rounds = PATIENCE_SECONDS // QUIET_SECONDS
    while is_unfinished() and rounds:
        await asyncio.sleep(QUIET_SECONDS)
        rounds -= 1


def is_in_a_fight(process: OperatorProcess) -> bool:
    """Whether the spec of a workload keeps changing, as when the operator and another controller disagree."""
    found = [process.cluster.get(*place) for place in (*process.made, *process.steps.made) if place[0] in SERVING]
    return any(each is not None and each.object["metadata"].get("generation", 0) > GENERATIONS_MAX for each in found)


def failing_handlers(process: OperatorProcess) -> Mapping[str, Exception]:
    """Those handlers of a kopf operator that have never done anything but raise."""
    running = process.cluster.running(process.name)
    return running.handlers.failing if isinstance(running, Program) else {}


def check_start(process: OperatorProcess) -> None:
    """Raises why an operator cannot do its work even without faults, where that is known."""
    for name, error in failing_handlers(process).items():
        text = f"the handler {name} raises whenever it is called: {type(error).__name__}: {error}"
        raise AssertionError(text) from error
    if process.unserved and not process.writes:
        raise MistakeError(
            f"{process.name} waits for {', '.join(process.unserved)}, which this cluster does not serve: check the "
            "spelling, or name its CustomResourceDefinition in `kinds`"
        )


class Contained:
    """An operator on the cluster's own loop, as a component. Its threads and its HTTP are in a `Container`."""

    def __init__(self, cluster: SimCluster, client: Client, made: Any, run: Callable[[], Awaitable[None]]) -> None:
        self.informers = getattr(made, "informers", None) or Informers(cluster.sim, client)
        self._cluster = cluster
        self._client = client
        self._made = made
        self._run = run

    def __getattr__(self, name: str) -> Any:
        return getattr(self._made, name)

    async def run(self) -> None:
        """Works until cancelled."""
        async with Container(self._cluster, self._client).entered():
            await self._run()


def parameters_of(operator: Make) -> list[str]:
    """Those that an operator has to be given."""
    return [
        each.name
        for each in inspect.signature(operator).parameters.values()
        if each.default is each.empty and each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD)
    ]


def component(operator: Make, cluster: SimCluster, client: Client) -> Any:
    """Makes the operator: `operator(sim, client)`, or `operator(client)` if it takes one argument."""
    arguments = (client,) if len(parameters_of(operator)) == 1 else (cluster.sim, client)
    try:
        inspect.signature(operator).bind(*arguments)
    except TypeError as error:
        raise MistakeError(f"the operator is called with (sim, client) or (client): {error}") from None
    if inspect.iscoroutinefunction(operator):
        return Contained(cluster, client, None, lambda: operator(*arguments))
    made = operator(*arguments)
    if not callable(getattr(made, "run", None)):
        raise MistakeError(f"the operator has no coroutine method `run`: it is a {type(made).__name__}")
    return made if isinstance(made, Program) else Contained(cluster, client, made, made.run)


# What happens in a test that makes nothing itself: the usual life of two objects of each custom kind.

LIFE = "usual life"  # Among the arguments of a run: those of `usual_life`.
NAMES = ("blog", "shop")
STEP_SECONDS = 60


async def usual_life(
    cluster: SimCluster, kinds: Sequence[CustomKind], *, names: Sequence[str] = NAMES, grows: bool = True
) -> None:
    """Objects of these names are created at the same time, and the first one grows. Their deletion follows."""
    if not kinds:
        raise MistakeError("it creates nothing, and there is no custom kind to create: make one with `crd`")
    for kind in kinds:
        for name in names:
            try:
                await cluster.client.create(kind.row, kind.example(name))
            except InvalidError as error:
                raise MistakeError(f"it has to create a {kind.kind} itself, since ours is refused: {error}") from None
    await cluster.run_for(STEP_SECONDS)
    for kind in kinds:
        spec: Object = kind.example(names[0])["spec"]
        grown = {name: spec[name] + 1 for name in SIZES if isinstance(spec.get(name), int)}
        if grown and grows:
            namespace = "default" if kind.namespaced else ""
            await cluster.client.merge_patch(kind.row, names[0], {"spec": grown}, namespace)
            await cluster.run_for(STEP_SECONDS)


def simpler_lives(life: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """The same with less in it."""
    names = life.get("names", NAMES)
    if len(names) > 1:
        yield from ({**life, "names": [name]} for name in names)
    if life.get("grows", True):
        yield {**life, "grows": False}
