"""The base class of Hypothesis state machines over a simulated cluster."""

import inspect
import sys
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import closing
from functools import cache, partial, wraps
from itertools import islice
from traceback import walk_stack, walk_tb
from typing import Any, ClassVar

from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.kubectl.command import unknown
from kubesim.private_names.hypothesis import functions_of_invariants, functions_of_steps
from kubesim.private_names.hypothesis_search import machine_search
from kubesim.sim import Faults, UnknownTargetError, many_runs
from kubesim.testing.conditions.over_time import START_CLUSTER
from kubesim.testing.machines.commands import refusal_of, run_command
from kubesim.testing.machines.refused_actions import OUTCOMES, checking_outcomes
from kubesim.testing.machines.seeds import SEEDED_RUN, run_seed
from kubesim.testing.properties.races.lost_time import ACTION_SECONDS
from kubesim.testing.properties.races.search import search_twice, timing_of_example
from kubesim.testing.properties.search_settings import settings_for_clusters, with_default_runs
from kubesim.testing.sweeps.runs import is_sweep_worker, swept
from kubesim.testing.test_run.errors import BrokenInvariantError, MistakeError
from kubesim.testing.test_run.evidence import weighing_evidence
from kubesim.testing.test_run.world import World, open_world

FAULT_VERBS = [name for name in vars(Faults) if not name.startswith("_") and name not in ("find", "targets")]


@cache
def error_type(property_name: str) -> type[BrokenInvariantError]:
    """A separate type for each property, because Hypothesis distinguishes failures only by their type and line."""
    attributes = {"__doc__": property_name, "__module__": BrokenInvariantError.__module__}
    return type(BrokenInvariantError.__name__, (BrokenInvariantError,), attributes)


def _check_cluster(machine: ClusterMachine) -> bool:
    """Checks the cluster after each step. As a precondition that never holds, it adds no line to the printed steps."""
    if machine._world is not None:
        machine._world.check_now()
    return False


class ClusterMachine(RuleBasedStateMachine):
    """A Hypothesis state machine with a new cluster for each run. Subclass it, and add rules and invariants.

    The invariants of every cluster are checked too. Each command and each fault takes at least a virtual millisecond.

    Attributes:
        options: The arguments of the cluster, as for `@pytest.mark.cluster`. Set it in your class.
    """

    options: ClassVar[Mapping[str, Any]] = {}

    def __init_subclass__(cls) -> None:
        """Makes `TestCase` inherit its settings, have no deadline, and execute one run for each seed of a sweep."""
        super().__init_subclass__()
        case: Any = cls.TestCase
        search = case.runTest
        base = next(each for each in cls.__bases__ if issubclass(each, ClusterMachine))
        if base is not ClusterMachine:
            case.settings = base.TestCase.settings

        @wraps(search)
        def run_test(self: Any) -> None:
            if "seed" in swept():
                cls.run_seeds(())
            else:
                with weighing_evidence(), checking_outcomes(), many_runs(), machine_search() as is_independent:
                    own = with_default_runs(self.settings) if is_independent else self.settings
                    search_twice(partial(search_with, self), settings_for_clusters(own))

        def search_with(self: Any, options: settings) -> None:
            own = self.settings
            self.settings = options
            try:
                search(self)
            finally:
                self.settings = own

        case.runTest = run_test

    def __init__(self) -> None:
        super().__init__()
        steps = functions_of_steps(self)
        for function in (self.finish, *steps):
            if inspect.iscoroutinefunction(inspect.unwrap(function)):
                advice = "call self.kubectl and self.wait, or pass a coroutine to self.cluster.run"
                raise MistakeError(f"{function.__name__} cannot be async in a state machine; {advice}")
        self._has_rule_named_start = any(function.__name__ == "start" for function in steps)
        # It is drawn before the first step, so that shrinking can delete any step.
        self._timing = timing_of_example() if self.options.get("races", True) else {}
        self._world: World | None = None
        self._outer_error = sys.exception()
        self._start_token = START_CLUSTER.set(lambda: self.cluster)

    @classmethod
    def run_seeds(cls, seeds: Iterable[int], *, shrink: bool = True) -> None:
        """Executes one random run of full length for each seed, and raises the first failure.

        Args:
            seeds: With the same version of Hypothesis, a seed always gives the same run. It is also the default seed of
                the cluster. Under `kubesim sweep`, the sweep's seed replaces them.
            shrink: Whether to shrink a failure and save the counterexample.
        """
        chosen = [swept()["seed"]] if "seed" in swept() else list(seeds)
        if not chosen:
            raise MistakeError("run_seeds needs at least one seed")
        with weighing_evidence(needs_witnesses="seed" not in swept()), many_runs():
            for seed in chosen:
                run_seed(cls, seed, shrink=shrink and not is_sweep_worker())

    @classmethod
    def run_seed(cls, seed: int, *, shrink: bool = False) -> None:
        """Executes the run of one `seed`, also in a sweep. With `shrink`, a failure is shrunk and saved."""
        with weighing_evidence(needs_witnesses=False):
            run_seed(cls, seed, shrink=shrink)

    def start(self, **options: Any) -> None:
        """Chooses the cluster in an `@initialize` rule. The class's `options` override these."""
        if self._world is not None:
            raise MistakeError("the cluster has already started; call `start` once, before anything uses the cluster")
        varied = swept()
        seed = 0
        if (seeded := SEEDED_RUN.get()) is not None:
            seed = seeded.seed
            varied.pop("seed", None)
        self._world = open_world(
            {"seed": seed, "timing": self._timing, **options, **self.options, **varied}, type(self)
        )
        _ = self._world.cluster

    @property
    def cluster(self) -> SimCluster:
        """The cluster of this run. It starts on first use."""
        if self._world is None and self._has_rule_named_start:
            ClusterMachine.start(self)
        elif self._world is None:
            self.start()
        assert self._world is not None
        return self._world.cluster

    def kubectl(self, command: str) -> bool:
        """Runs a kubectl `command`, and returns whether it succeeded within 100 s. A mistyped one fails the test."""
        return self._succeeds(run_command(self.cluster.kubectl, command))

    def apply(self, *manifests: Object) -> bool:
        """Applies `manifests`, and returns whether that succeeded. An unknown kind or field fails the test."""
        if not all(map(_is_manifest, manifests)):
            raise MistakeError("`apply` takes dictionaries with apiVersion, kind and metadata.name")
        return not manifests or self._succeeds(refusal_of(self.cluster.apply(*manifests), "apply"))

    def fault(self, verb: str, *arguments: object, **named: object) -> None:
        """Calls the method `verb` of `cluster.faults`, as in `self.fault("partition", "node-1", "control-plane")`."""
        if verb not in FAULT_VERBS:
            raise MistakeError(f"{unknown(f'fault {verb!r}', verb, FAULT_VERBS)} (there are {', '.join(FAULT_VERBS)})")
        method = getattr(self.cluster.faults, verb)

        async def inject() -> None:
            result = method(*arguments, **named)
            if inspect.isawaitable(result):
                await result

        try:
            self._act(inject())
        except UnknownTargetError as error:
            raise MistakeError(str(error)) from None

    def wait(self, seconds: float) -> None:
        """Runs the cluster for `seconds` of virtual time."""
        self.cluster.run(self.cluster.run_for(seconds))

    def require(self, name: str, problems: Iterable[str]) -> None:
        """Fails the run if there are `problems` with the property `name`."""
        if isinstance(problems, bool | str):
            raise MistakeError("`require` takes a list of problems, which is empty if the property holds")
        if found := list(map(str, problems)):
            raise error_type(name)("\n".join([name, *found]))

    def finish(self) -> None:
        """Override it to check what must hold in the end. It is called after the last step, unless the run failed."""

    @precondition(_check_cluster)
    @invariant(check_during_init=True)
    def __check_cluster__(self) -> None:
        """No method of a subclass has such a name, and it sorts first: Hypothesis checks invariants in that order."""

    def teardown(self) -> None:
        """Hypothesis calls this after each run. An override must call it, because it stops the cluster."""
        error = sys.exception()
        try:
            if error is self._outer_error:
                error = None
                self.finish()
                if self._world is not None:
                    self._world.check(allows_faults=True)
        except BaseException as raised:
            error = raised
            raise
        finally:
            self._close(error)

    def _close(self, error: BaseException | None) -> None:
        START_CLUSTER.reset(self._start_token)
        if self._world is None:
            return
        seeded = SEEDED_RUN.get()
        is_reported = seeded is not None and not seeded.shrinks and not is_sweep_worker()
        with closing(self._world):
            if error is not None:
                check = self._failed_invariant(error) if self._timing else None
                self._world.explain(error, machine=type(self), is_reported=is_reported, failed_check=check)

    def _failed_invariant(self, error: BaseException) -> Callable[[], object] | None:
        codes = {frame.f_code for frame, _ in walk_tb(error.__traceback__)}
        failed = (each for each in functions_of_invariants(self) if inspect.unwrap(each).__code__ in codes)
        return next((partial(each, self) for each in failed), None)

    def _succeeds(self, command: Awaitable[str]) -> bool:
        refusal = self._act(command)
        if (outcomes := OUTCOMES.get()) is not None:
            caller, _ = next(islice(walk_stack(inspect.currentframe()), 2, None))  # That of `kubectl` or `apply`.
            outcomes.note(caller, refusal)
        return not refusal

    def _act[Result](self, action: Awaitable[Result]) -> Result:
        async def act() -> Result:
            result = await action
            await self.cluster.run_for(ACTION_SECONDS)
            return result

        return self.cluster.run(act())


def _is_manifest(value: object) -> bool:
    return isinstance(value, dict) and all(field(value, path) for path in ("apiVersion", "kind", "metadata.name"))
