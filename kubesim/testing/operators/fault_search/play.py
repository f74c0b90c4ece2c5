"""One run of a `simulate` test: a new cluster, the operator, the test body and the final checks.

After the body, the cluster settles and the test's conditions end. Then the test's objects are deleted, and the objects
that the operator created for them must disappear too. A test that has custom kinds but creates nothing gets a default
life cycle. The operator has `PATIENCE_SECONDS` to converge, so one that retries after a minute or resyncs every ten
minutes passes.
"""

import asyncio
import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from kubesim.api.errors import ApiError, InvalidError
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, NAMESPACES, REPLICA_SETS, SERVICES, STATEFUL_SETS, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.cluster import ADMIN, NotReachedError, SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.cluster.reader import UnknownKindError
from kubesim.defaults import EARLIER_DEFAULTS
from kubesim.kubectl import KubectlError
from kubesim.runtime import HOLLOW
from kubesim.scenario.setup.boot_addons import boot_addons
from kubesim.signatures import signature_of
from kubesim.sim import Chance, DeadlockError, LivelockError, Process, run
from kubesim.sim.orders import DelayedOrder, PriorityOrder
from kubesim.testing.conditions.over_time import PRESENT, SCOPE, ConditionScope, checking_awaits
from kubesim.testing.operators.custom_kind import CustomKind, install_crd
from kubesim.testing.operators.fault_search.life_cycle import LIFE, default_life_cycle
from kubesim.testing.operators.fault_search.operator_process import OperatorProcess, has_owner
from kubesim.testing.operators.hosting.container import Container
from kubesim.testing.operators.hosting.executables import BUILT_IN_PROCESSES, Executable
from kubesim.testing.operators.hosting.interpreters import check_imports
from kubesim.testing.operators.hosting.programs import Program
from kubesim.testing.operators.hosting.webhook_manifests import OperatorWebhooks, has_own_port
from kubesim.testing.operators.injection import injection_points as verbs
from kubesim.testing.operators.injection.final_state import (
    LeftoverObject,
    compare,
    existing_state_of,
    final_state_of,
    is_terminating_on_stopped_node,
    left_behind,
)
from kubesim.testing.operators.injection.injection_points import Fault, InjectionPoints
from kubesim.testing.operators.injection.leadership import is_kopf_peering
from kubesim.testing.operators.injection.other_components import RecoveringCluster
from kubesim.testing.operators.injection.steps import is_from_webhook, stuck_deletion_error
from kubesim.testing.operators.injection.varying_values import FinalState, VaryingValues
from kubesim.testing.test_run.cluster import check_options
from kubesim.testing.test_run.errors import (
    BrokenInvariantError,
    CrashLoopError,
    MistakeError,
    SimulatorError,
    ThreadCrashError,
    is_internal,
    is_raised_in_kubesim,
)
from kubesim.testing.test_run.evidence import Evidence
from kubesim.testing.test_run.failure_timeline import Story
from kubesim.testing.test_run.own_errors import definitions_in, is_error_in_test
from kubesim.testing.test_run.witnesses import Witnesses

if TYPE_CHECKING:
    from kubesim.testing.operators.hosting.webhook_service import WebhookService

QUIET_SECONDS = 30
# The timeouts for settling; the second applies if even the fault-free run never settles.
SETTLE_SECONDS = 900
RESTLESS_SECONDS = 60
PATIENCE_SECONDS = 660
LATER_SECONDS = 7  # The run with another seed starts this much later, so that its timestamps differ too.
GENERATIONS_MAX = 20
SETUP_ERRORS = (KubectlError, InvalidError, UnknownKindError, NameError)  # Until the operator has written something.
INTERRUPTIONS = ("Skipped", "XFailed", "Exit", "SkipTest", "BdbQuit")  # The exceptions of pytest, unittest and pdb.
SERVING = (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, REPLICA_SETS, SERVICES)  # They hold no data that is worth keeping.

Make = Callable[..., Any]


class OperatorTest(NamedTuple):
    """What is under test. `operator` is a class, a function, or the name of a built-in process."""

    test: Callable[..., Awaitable[None]]
    operator: Make | str
    kinds: Sequence[CustomKind]
    options: Mapping[str, Any]  # Of the SimCluster.
    rules: Sequence[Object] = ()  # The operator's RBAC rules; by default it may do everything.
    keeps: Sequence[Resource] | None = None  # The kinds whose objects may outlive their owner; None if unspecified.
    rests: bool | None = None  # Whether the operator must become idle; None if unspecified.
    webhooks: OperatorWebhooks | None = None  # Those that the operator serves itself.
    is_slow: bool = False  # It was seen to finish its work minutes after the cluster was quiet.
    only_applies_files: bool = False  # Then an object that is rejected without faults is a mistake in its file.
    has_earlier_defaults: bool = False  # For the replay of an older failure file.

    @property
    def executable(self) -> Executable | None:
        """The operator if it runs as a child process."""
        return self.operator if isinstance(self.operator, Executable) else None

    @property
    def is_paced(self) -> bool:
        """Whether the operator keeps the real clock."""
        return self.executable is not None and self.executable.speed is not None

    @property
    def has_fixed_webhook_port(self) -> bool:
        """Whether the operator serves webhooks on the same port at every start, so that only one copy can run."""
        program = self.executable
        return self.webhooks is not None and program is not None and not has_own_port(program.words, program.variables)

    @property
    def name(self) -> str:
        """The name of the operator's process, such as `website-controller`."""
        if isinstance(self.operator, str):
            return self.operator
        name = getattr(self.operator, "__name__", "operator")
        name = "".join(f"-{each.lower()}" if each.isupper() else each for each in name).strip("-_").replace("_", "-")
        is_taken = name in BUILT_IN_PROCESSES and name not in self.options.get("without", ())
        return f"external-{name}" if is_taken else name


class Run(NamedTuple):
    """The result of one run. `failure` is None if it passed."""

    failure: BaseException | None
    story: Story
    seen: InjectionPoints
    ending: FinalState
    steps: Sequence[tuple[int, str]]  # What the test and the faults did, and when.
    has_usual_life: bool
    difference: str  # From the ending of the run without faults.
    later: FinalState  # Only in the run with another seed: the state long after the end.
    left: Sequence[LeftoverObject]  # What has outlived the objects that it was made for.
    is_restless: bool  # The cluster was never quiet.
    evidence: Evidence
    injected: Sequence[Fault] = ()  # The faults at writes and steps that the run has reached.
    changed: Sequence[str] = ()  # The resources of the objects that the operator has updated or patched.
    cleaned_up: Sequence[str] = ()  # The objects of `ending` that were gone after the test's objects were deleted.
    uses_kopf: bool = False
    is_always_a_bug: bool = False  # The failure is a hot loop, a forbidden request or a crash, for example.
    has_earlier_defaults: bool = False


class Baseline(NamedTuple):
    """The fault-free run that other runs are compared with, and the values to ignore in that comparison."""

    run: Run
    drawn: VaryingValues

    def is_reproduced_by(self, run: Run, *, exactly: bool = True) -> bool:
        """Whether another fault-free run passed with the same final state and, if `exactly`, the same writes."""
        has_same_writes = run.seen.writes == self.run.seen.writes or not exactly
        is_same = has_same_writes and not compare(self.run.ending, run.ending, self.drawn)
        return is_same and run.failure is None


class Runner:
    """Runs a test once with the planned faults, and compares the result with the baseline."""

    def __init__(
        self,
        subject: OperatorTest,
        planned: Sequence[Fault],
        arguments: Mapping[str, Any],
        baseline: Baseline | None = None,
    ) -> None:
        self._subject = subject
        self._baseline = baseline
        self._draws = sum(fault.number for fault in planned if fault.verb == verbs.DRAWS)
        self._difference = ""
        self._later: FinalState = {}
        self._cleaned_up: Sequence[str] = ()
        self._left: Sequence[LeftoverObject] = ()
        self._is_restless = baseline is not None and baseline.run.is_restless
        self._planned = planned
        self._arguments = {name: copy_data(value) for name, value in arguments.items() if name != LIFE}
        self._life: Mapping[str, Any] = arguments.get(LIFE) or {}
        self._story: Story | None = None
        self._witnesses: Witnesses | None = None
        self._process: OperatorProcess | None = None
        self._webhooks: WebhookService | None = None
        self._ending: FinalState = {}
        self._has_usual_life = False
        self._changed: Sequence[str] = ()
        self._uses_kopf = False
        self._is_program = False  # Whether the operator reaches the cluster only over HTTP.
        self._started_at = ""  # The timestamp at which the operator started.
        self._failure: BrokenInvariantError | None = None

    def run(self) -> Run:
        """Runs the test to completion."""
        shuffled = next((fault.number for fault in self._planned if fault.verb == verbs.ORDER), None)
        order = order_of(self._planned)
        failure: BaseException | None = None
        try:
            run(lambda: self._run_cluster(order), permute_seed=shuffled, order=order)
        except KeyboardInterrupt, SystemExit, MistakeError, SimulatorError:
            raise
        except BaseException as error:
            if type(error).__name__ in INTERRUPTIONS:
                raise
            if self._story is None or self._process is None:
                raise  # The cluster or its CRDs failed before the operator started.
            if self._is_program and is_internal(error):
                raise SimulatorError(error) from error
            if self._is_program and not self._planned:
                check_imports(error)
            failure = self._failure or error
        assert self._story is not None, "set as soon as there is a cluster"
        assert self._process is not None
        assert self._witnesses is not None
        seen = self._process.seen(order, waits=not self._has_usual_life)
        if isinstance(self._subject.operator, str):  # A built-in component has only one replica.
            seen = msgspec.structs.replace(seen, elects=False)
        return Run(
            failure=failure,
            story=self._story,
            seen=seen,
            ending=self._ending,
            steps=self._process.steps.log,
            has_usual_life=self._has_usual_life,
            difference=self._difference,
            later=self._later,
            left=self._left,
            is_restless=self._is_restless,
            evidence=self._witnesses.evidence(has_passed=failure is None),
            injected=self._process.injected,
            changed=self._changed,
            cleaned_up=self._cleaned_up,
            uses_kopf=self._uses_kopf,
            is_always_a_bug=self._failure is not None or isinstance(failure, ThreadCrashError | CrashLoopError),
            has_earlier_defaults=self._subject.has_earlier_defaults,
        )

    async def _run_cluster(self, order: DelayedOrder | PriorityOrder) -> None:
        options = dict(self._subject.options)
        options["seed"] = options.get("seed", 0) + self._draws
        if options.get("behavior") == HOLLOW.name:  # An operator's Pods must become Ready.
            options["behavior"] = msgspec.structs.replace(HOLLOW, completes_init_containers=True)
        addons = options.pop("addons", ())
        check_options(addons, options)
        if self._subject.has_earlier_defaults:
            cluster = RecoveringCluster(**{**EARLIER_DEFAULTS._asdict(), "writes_policy": False, **options})
            use_earlier_rules(cluster)
        else:
            cluster = RecoveringCluster(**options)
        PRESENT.set(cluster)
        story = Story(cluster)
        async with cluster:
            await boot_addons(cluster, addons)
            for kind in self._subject.kinds:
                await install_crd(cluster, kind.definition)
            if self._subject.rules:
                await allow(cluster, self._subject.name, self._subject.rules)
            await cluster.run_for(1 + LATER_SECONDS * self._draws)
            if self._subject.webhooks is not None:
                from kubesim.testing.operators.hosting.webhook_service import WebhookService  # It needs cryptography.

                self._webhooks = WebhookService(cluster, self._subject.webhooks)
                await self._webhooks.install(self._subject.kinds)
            process = OperatorProcess(cluster, self._subject.name, self._planned, self._fail)
            self._story = story
            self._witnesses = cluster.witnesses
            self._process = process
            try:
                await self._run_test(cluster, process, order)
            except BaseException as error:
                if not isinstance(error, DeadlockError | LivelockError):
                    await story.catch_up()
                raise

    async def _run_test(
        self, cluster: SimCluster, process: OperatorProcess, order: DelayedOrder | PriorityOrder
    ) -> None:
        for name in filter(None, (process.name, process.replica)):
            self._install(cluster, name)
        if isinstance(order, DelayedOrder):
            installed = cluster.faults.find(process.name)
            order.life = lambda: installed.life if isinstance(installed, Process) else None
        self._is_program = self._subject.executable is not None or isinstance(cluster.running(process.name), Program)
        process.begin()
        if self._webhooks is not None:
            await self._webhooks.wait_until_ready()
        self._started_at = cluster.sim.clock.timestamp()
        conditions = ConditionScope()
        SCOPE.set(conditions)
        with checking_awaits(conditions):
            await self._run_body(cluster, process)
        is_empty = not process.steps.seen and cluster.sim.clock.timestamp() == self._started_at
        kinds = [kind for kind in self._subject.kinds if not is_kopf_peering(kind)]
        if kinds and all(is_kopf_peering(resource) for resource, _ in process.steps.made):
            self._has_usual_life = True
            await default_life_cycle(cluster, kinds, **self._life)
        if self._subject.is_slow:
            await asyncio.sleep(PATIENCE_SECONDS)
        await self._settle(cluster, process)
        if await conditions.decide():
            await self._settle(cluster, process)
        conditions.end()  # The deletions below are not the operator's, and would break "stays available".
        if await process.delete_selected_objects():
            await self._settle(cluster, process)
        await self._check_final_state(cluster, process)
        if is_empty and not (self._planned or self._subject.kinds or process.writes):
            raise MistakeError("the test does nothing, and the operator makes no writes: load a custom kind with `crd`")
        if not self._draws and not self._difference:
            await self._delete_and_check(cluster, process)

    async def _run_body(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Runs the test's body. If it fails without faults, checks whether the test's setup is the cause."""
        try:
            await self._subject.test(cluster, **self._arguments)
        except (AssertionError, NotReachedError) as error:
            if not self._planned:
                check_start(process)
                if self._subject.kinds and not process.steps.seen and not process.writes:
                    raise MistakeError(f"the test created nothing, so the operator has no work ({error})") from error
            raise
        except Exception as error:
            is_bad_file = self._subject.only_applies_files and isinstance(error, (ApiError, *SETUP_ERRORS))
            is_setup = is_bad_file or (isinstance(error, SETUP_ERRORS) and not process.writes)
            is_setup |= is_raised_in_kubesim(error) and not is_internal(error)  # Such as an unknown field.
            is_setup = (is_setup or is_from_webhook(error)) and not self._planned
            if not is_setup and not is_error_in_test(error, definitions_in(cluster)):
                raise
            prefix = "" if type(error).__module__.startswith("kubesim.") else f"{type(error).__name__}: "
            raise MistakeError(f"{prefix}{error}") from error

    async def _check_final_state(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Captures the final state, and compares it with the baseline."""

        def is_unfinished() -> bool:
            self._ending = self._final_state(cluster, process)
            if self._baseline is None:
                return bool(process.kopf_handlers().failing)
            self._difference = compare(self._baseline.run.ending, self._ending, self._baseline.drawn)
            return bool(self._difference)

        await wait_for_convergence(is_unfinished)
        self._uses_kopf = process.kopf_handlers().has_run
        if self._baseline is None:
            check_start(process)
        if self._draws:
            await asyncio.sleep(PATIENCE_SECONDS)
            self._later = self._final_state(cluster, process)

    def _final_state(self, cluster: SimCluster, process: OperatorProcess) -> FinalState:
        """If the test creates nothing, the operator's work is in the objects that the cluster started with."""
        kinds = [resource for resource, _ in process.steps.roots]
        kinds += [resource for resource, _ in process.steps.made if resource == NAMESPACES]
        state = final_state_of(cluster, process.made, kinds)
        if process.steps.roots:
            return state
        self._changed = tuple(process.changed) if self._baseline is None else self._baseline.run.changed
        return {**state, **existing_state_of(cluster, self._changed, self._started_at)}

    async def _settle(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Waits until the cluster has settled, apart from the operator's periodic changes."""
        while True:
            await process.recover()
            try:
                seconds = RESTLESS_SECONDS if self._is_restless else SETTLE_SECONDS
                await cluster.settle(QUIET_SECONDS, timeout_seconds=seconds)
            except NotReachedError:
                is_new = self._baseline is not None and not self._is_restless
                if is_new or self._subject.rests or (self._subject.rests is None and has_conflicting_writers(process)):
                    what = f"{process.name} or a controller that it triggered keeps writing"
                    raise BrokenInvariantError(f"the cluster is never quiet for {QUIET_SECONDS} s: {what}") from None
                self._is_restless = True
            if process.has_recovered:  # Otherwise another fault occurred in the meantime.
                return

    def _install(self, cluster: SimCluster, name: str) -> None:
        """Starts the operator. A built-in component is restarted, so that it uses the fault-injecting transport."""
        operator = self._subject.operator
        if isinstance(operator, str):
            if name not in cluster.faults.targets():
                raise MistakeError(f'"{name}" is neither a command nor a process of the cluster; give a path')
            cluster.faults.crash(name)
            cluster.faults.restart(name)
        else:
            user = ClientCertificate(self._subject.name) if self._subject.rules else ADMIN

            def create(client: Client) -> Any:
                made = component(operator, cluster, Client(client.transport, name, user))
                if self._webhooks is not None:
                    made.webhooks = self._webhooks
                return made

            cluster.add(name, create)

    async def _delete_and_check(self, cluster: SimCluster, process: OperatorProcess) -> None:
        """Deletes the test's objects, and checks that nothing is left behind."""
        await process.steps.delete_roots(has_faults=bool(self._planned))
        await self._settle(cluster, process)
        await wait_for_convergence(lambda: self._check_leftovers(cluster, process) is not None or self._may_still_go())
        if (error := self._check_leftovers(cluster, process)) is not None:
            if self._baseline is None:
                check_start(process)
            raise error
        if self._baseline is None:
            remaining = final_state_of(cluster, process.made, ())
            self._cleaned_up = [head for head in self._ending if head not in remaining]

    def _may_still_go(self) -> bool:
        """Whether a fault-free run has leftovers that a periodic cleanup may still remove."""
        return self._baseline is None and bool(self._left)

    def _check_leftovers(self, cluster: SimCluster, process: OperatorProcess) -> BrokenInvariantError | None:
        roots = process.steps.roots
        keeps = self._subject.keeps
        for resource, key in roots:
            if (stored := cluster.get(resource, key)) is None or stored.uid != roots[resource, key].uid:
                continue
            if not is_terminating_on_stopped_node(cluster, resource, stored):
                return stuck_deletion_error(resource, stored)
        kept = {resource.qualified for resource in keeps or ()}
        made = {place: stored for place, stored in process.made.items() if place[0].qualified not in kept}
        cleaned_up: list[str] = []
        if self._baseline is not None:
            periodic = self._baseline.drawn.periodic
            cleaned_up = [head for head in self._baseline.run.cleaned_up if head.partition(" ")[0] not in periodic]
        wrong = self._left = left_behind(cluster, made, roots.values(), cleaned_up)
        if self._baseline is not None:  # Whatever the operator removes without faults must also be removed with them.
            usual, now = (Counter(each.resource for each in left) for left in (self._baseline.run.left, wrong))
            periodic = self._baseline.drawn.periodic
            more = [kind for kind in now - usual if not (usual[kind] and kind.kind in periodic)]
            wrong = [each for each in wrong if each.resource in more and each not in self._baseline.run.left]
        elif keeps is None:  # A backup may remain, but a Service without an owner among owned objects is a bug.
            owns = any(has_owner(stored.object) for stored in made.values())
            wrong = [each for each in wrong if each.is_stuck or (owns and each.resource in SERVING)]
        if not wrong:
            return None
        hint = "" if self._planned else " (if that is intended, add its kind to `keeps`)"
        return BrokenInvariantError(f"{process.name} leaves behind {'; '.join(each.text for each in wrong)}{hint}")

    def _fail(self, error: BrokenInvariantError) -> None:
        """Fails the run, even if the operator catches all exceptions."""
        if self._failure is not None:
            return  # It is about to end.
        self._failure = error
        asyncio.get_running_loop().call_exception_handler({"message": str(error), "exception": error})


def copy_data(value: Any) -> Any:
    """Copies dicts, lists and sets, which a test may change. Other objects may be compared by identity."""
    if type(value) is dict:
        return {key: copy_data(each) for key, each in value.items()}
    if type(value) in (list, tuple):
        return type(value)(map(copy_data, value))
    return value.copy() if type(value) is set else value


def order_of(planned: Sequence[Fault]) -> DelayedOrder | PriorityOrder:
    """The ordering strategy for callbacks that are ready at the same time; by default first in, first out."""
    for fault in planned:
        if fault.verb == verbs.PRIORITIES:
            return PriorityOrder(Chance(fault.number).stream("priorities"))
    return DelayedOrder(next((fault.number for fault in planned if fault.verb == verbs.DELAY), 0))


async def allow(cluster: SimCluster, user: str, rules: Sequence[Object]) -> None:
    """Grants a user exactly these RBAC rules."""
    group = "rbac.authorization.k8s.io"
    about = {"apiVersion": f"{group}/v1", "metadata": {"name": user}}
    subject = {"kind": "User", "name": user, "apiGroup": group}
    role = {"kind": "ClusterRole", "name": user, "apiGroup": group}
    await cluster.apply({**about, "kind": "ClusterRole", "rules": list(rules)})
    await cluster.apply({**about, "kind": "ClusterRoleBinding", "subjects": [subject], "roleRef": role})


async def wait_for_convergence(is_unfinished: Callable[[], bool]) -> None:
    """Waits up to `PATIENCE_SECONDS` for the operator to finish its work."""
    rounds = PATIENCE_SECONDS // QUIET_SECONDS
    while is_unfinished() and rounds:
        await asyncio.sleep(QUIET_SECONDS)
        rounds -= 1


def has_conflicting_writers(process: OperatorProcess) -> bool:
    """Whether the spec of a workload keeps changing, as when the operator and another controller disagree."""
    found = [process.cluster.get(*place) for place in (*process.made, *process.steps.made) if place[0] in SERVING]
    return any(each is not None and each.object["metadata"].get("generation", 0) > GENERATIONS_MAX for each in found)


def check_start(process: OperatorProcess) -> None:
    """Raises an error if there is a known reason why the operator cannot work even without faults."""
    for name, error in process.kopf_handlers().failing.items():
        text = f"the handler {name} raises on every call: {type(error).__name__}: {error}"
        raise AssertionError(text) from error
    for what, message in process.rejected.items():
        advice = "send the resourceVersion that it has read, or use a patch"
        raise BrokenInvariantError(f"the API server rejects a write of {process.name} ({what}): {message}; {advice}")
    if process.unserved and not process.writes:
        raise MistakeError(
            f"{process.name} waits for {', '.join(process.unserved)}, which this cluster does not serve: check the "
            "spelling, or name its CustomResourceDefinition in `kinds`"
        )


class ContainedOperator:
    """Wraps an operator that runs on the cluster's loop, so that its threads and HTTP calls use a `Container`."""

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
    """The names of the operator's required parameters."""
    return [
        each.name
        for each in signature_of(operator).parameters.values()
        if each.default is each.empty and each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD)
    ]


def component(operator: Make, cluster: SimCluster, client: Client) -> Any:
    """Creates the operator: `operator(sim, client)`, or `operator(client)` if it takes one argument."""
    arguments = (client,) if len(parameters_of(operator)) == 1 else (cluster.sim, client)
    try:
        signature_of(operator).bind(*arguments)
    except TypeError as error:
        raise MistakeError(f"the operator is called with (sim, client) or (client): {error}") from None
    if inspect.iscoroutinefunction(operator):
        return ContainedOperator(cluster, client, None, lambda: operator(*arguments))
    made = operator(*arguments)
    if isinstance(operator, Executable):
        return made
    if not callable(getattr(made, "run", None)):
        raise MistakeError(f"the operator has no coroutine method `run`: it is a {type(made).__name__}")
    return made if isinstance(made, Program) else ContainedOperator(cluster, client, made, made.run)
