"""`simulate`, the decorator that tests an operator under faults, and the replay of its failures.

The decorated test is an ordinary function, for any test framework. It runs once without faults, and then with one fault
or ordering after another; see `kubesim.testing.faults` and docs/testing.md.
"""

import inspect
import os
import pickle
import re
import sys
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from functools import wraps
from pathlib import Path
from typing import Any, Literal, NoReturn

from kubesim.api.resources import SERVED, Resource
from kubesim.api.stored import Object
from kubesim.phrases import pluralize
from kubesim.signatures import signature_of
from kubesim.sim import collecting_rarely
from kubesim.testing.faults import Exploration, everything
from kubesim.testing.operators.custom_kind import CustomKind, custom_kinds
from kubesim.testing.operators.fault_search.coverage import COVERED
from kubesim.testing.operators.fault_search.failure_file import (
    FailureFile,
    not_reproduced,
    requested_replay,
    requested_until,
)
from kubesim.testing.operators.fault_search.play import OperatorTest
from kubesim.testing.operators.fault_search.report import describe, report, report_findings
from kubesim.testing.operators.fault_search.roles import rules_in
from kubesim.testing.operators.fault_search.search import FINDINGS, Arguments, Failure, Search
from kubesim.testing.operators.hosting.executables import executable, is_python, webhooks_of
from kubesim.testing.operators.hosting.programs import program
from kubesim.testing.sweeps.runs import swept
from kubesim.testing.test_run.errors import BrokenInvariantError, MistakeError
from kubesim.testing.test_run.evidence import submit, weighing_evidence
from kubesim.testing.test_run.failure_timeline import as_text

SEED = 7
SECONDS = 10.0
PARAMETERS = (str, int, float, type, type(None))  # The arguments of a test that a worker process can get as copies.
PROCESS_NAME = re.compile(r"(?!bin/)[\w-]+(/[\w.-]+)?")  # Such as scheduler or kubelet/node-1.
CLUSTER_OPTIONS = {"seed": SEED, "behavior": "hollow", "without": ["leader-election"]}

Test = Callable[..., Awaitable[None]]


def simulate(
    *,
    operator: Callable[..., Any] | str | Sequence[str] = "controller-manager",
    explore: Exploration | Literal["all"] | None = None,
    kinds: Sequence[CustomKind | Object | str | Path] | str | Path = (),
    rules: Sequence[Object] | str | Path = (),
    webhooks: Sequence[str | Path] | str | Path = (),
    webhook_port: int | None = None,
    keeps: Sequence[Resource] | None = None,
    rests: bool | None = None,
    seconds: float = SECONDS,
    runs: int | None = None,
    examples: int = 3,
    findings: int = FINDINGS,
    workers: int | None = None,
    **cluster: Any,
) -> Callable[[Test], Callable[..., None]]:
    """Decorates an async test so that it runs repeatedly against `operator`, with a different fault each time.

    * `operator`: a command that starts a Python program or a Go binary, or a callable that takes `(sim, client)` or
      `(client)` and returns an object with a `run` coroutine method.
    * `explore`: the faults to inject; "all" is `faults.everything()`.
    * `kinds`: the custom kinds, or files and directories with CustomResourceDefinitions; by default the kinds that
      `crd` loaded in the test's module.
    * `rules`: the operator's RBAC rules, or a file with its ClusterRole. A forbidden request fails the test.
    * `webhooks`, `webhook_port`: the files with the webhook configurations that a binary serves, and its fixed port.
    * `keeps`: the only kinds whose objects may outlive the object for which they were created.
    * `rests`: whether the operator must stop changing objects once its work is done.
    * `seconds`, `runs`: the search limit, in CPU seconds or as a number of runs.
    * `examples`: how many values to generate from each Hypothesis strategy.
    * `findings`: the number of distinct failures at which the search stops.
    * `workers`: the number of processes. By default, a long search of a test without side effects uses all CPUs.

    All other arguments are passed to SimCluster.
    """
    exploration = exploration_of(explore)
    allowed = rules_in(Path(rules)) if isinstance(rules, str | Path) else tuple(rules)
    options = {**CLUSTER_OPTIONS, **cluster}
    webhook_files = [Path(each) for each in ([webhooks] if isinstance(webhooks, str | Path) else webhooks)]

    def decorate(test: Test) -> Callable[..., None]:
        parameters = signature_of(test).parameters
        strategies = {name: each.default for name, each in parameters.items() if is_strategy(each.default)}

        @wraps(test)
        def play(*arguments: Any, **fixtures: Any) -> None:
            __tracebackhide__ = True
            check_takes_cluster(test)
            loaded = [each for each in test.__globals__.values() if isinstance(each, CustomKind)]
            make = operator_of(operator)
            served, known = webhooks_of(make, webhook_files, custom_kinds(kinds or loaded), webhook_port)
            kept = None if keeps is None else [kind_named(each, known) for each in keeps]
            body = Body(test, arguments, fixtures)
            subject = OperatorTest(body, make, known, {**options, **swept()}, allowed, kept, rests, served)
            search = Search(subject, exploration, seconds, runs, findings=findings, workers=workers)
            run_test(id_of(test), search, strategies, examples)

        return with_fixtures(play, test, strategies)

    return decorate


def check_takes_cluster(test: Test) -> None:
    """Raises MistakeError if the test cannot be called with the argument `cluster`."""
    __tracebackhide__ = True
    parameters = signature_of(test).parameters
    if "cluster" not in parameters and not any(each.kind is each.VAR_KEYWORD for each in parameters.values()):
        raise MistakeError(f"the test has no `cluster` parameter: write `async def {test.__name__}(cluster)`")


def with_fixtures(play: Callable[..., None], test: Test, strategies: dict[str, Any]) -> Callable[..., None]:
    """Gives the wrapper of a test a signature with only the parameters that the test framework has to supply."""
    parameters = signature_of(test).parameters
    fixtures = [each for name, each in parameters.items() if name != "cluster" and name not in strategies]
    del vars(play)["__wrapped__"]
    vars(play).update(__signature__=inspect.Signature(fixtures), is_simulated=True, undecorated=test)
    return play


@dataclass(frozen=True)
class Body:
    """A test function with its arguments from the test framework."""

    test: Test
    arguments: tuple[Any, ...]
    fixtures: dict[str, Any]

    async def __call__(self, cluster: Any, **drawn: Any) -> None:
        """Runs the test with a cluster and with values from its strategies."""
        work: object = self.test(*self.arguments, cluster=cluster, **self.fixtures, **drawn)
        if not inspect.isawaitable(work):
            raise MistakeError(f"the test is not async: write `async def {self.test.__name__}(cluster)`")
        await work

    def __reduce__(self) -> tuple[Callable[..., Body], tuple[Any, ...]]:
        """A worker process imports the test by its name, which may refer to the decorated function."""
        if self.arguments or not all(isinstance(each, PARAMETERS) for each in self.fixtures.values()):
            raise pickle.PicklingError("it uses fixtures or is a method")
        named = self.test.__globals__.get(self.test.__name__)
        return import_body, (named if getattr(named, "undecorated", None) is self.test else self.test, self.fixtures)


def import_body(test: Test, fixtures: dict[str, Any]) -> Body:
    """Rebuilds a body in a worker process."""
    return Body(getattr(test, "undecorated", test), (), fixtures)


def exploration_of(explore: Exploration | Literal["all"] | None) -> Exploration | None:
    """The fault families that `explore` selects."""
    if not isinstance(explore, Exploration) and explore not in ("all", None):
        raise MistakeError(f'`explore` must be "all" or families such as faults.late_events(), not {explore!r}')
    return everything() if explore == "all" else explore


def operator_of(given: Callable[..., Any] | str | Sequence[str]) -> Callable[..., Any] | str:
    """Wraps a command or a function without parameters as a program. Any other name refers to a built-in process."""
    if callable(given):
        return program(given) if inspect.isfunction(given) and not signature_of(given).parameters else given
    if not isinstance(given, str | list | tuple):
        raise MistakeError(f"`operator` must be a class, a function or a command, not a {type(given).__name__}")
    if is_python(given):
        return program(given)
    if isinstance(given, str) and PROCESS_NAME.fullmatch(given) and not Path(given).is_file():
        return given
    return executable(given)


def run_test(name: str, search: Search, strategies: dict[str, Any], examples: int) -> None:
    """Runs the search or a replay, and either fails the test or reports its coverage."""
    __tracebackhide__ = True
    if search.notice:
        print(search.notice)
    if (recorded := requested_replay(name)) is not None:
        replay(recorded, search, strategies, examples, requested_until())
        return
    generated = generate_examples(strategies, examples)  # Hypothesis warns if it first runs while objects are frozen.
    with collecting_rarely():
        failure = search.find(generated)
    if failure is not None:
        fail(report_findings(name, search.findings), reason_of(failure))
    with weighing_evidence():
        submit(search.evidence)
    coverage = search.coverage(name)
    publish = COVERED.get(None)
    if publish is not None or coverage.families or coverage.questions:
        (publish or print)(coverage)


def replay(
    recorded: FailureFile,
    search: Search,
    strategies: dict[str, Any],
    examples: int,
    until: float,
    show: Callable[[str], None] = print,
) -> None:
    """Replays a failure file. If that run passes, a new search decides whether the operator is fixed.

    A passing run alone proves little: after a change to kubesim or the operator the same faults can miss the bug.
    """
    __tracebackhide__ = True
    generated = generate_examples(strategies, examples)
    search = search.with_new_budget(has_earlier_defaults=recorded.has_earlier_defaults)
    replayed = search.play(recorded.faults, recorded.arguments_among(generated))
    show("\n".join(as_text(line) for line in replayed.run.story.lines() if line.seconds <= until))
    outcome = replayed.run.failure or replayed.run.difference
    if outcome and recorded.has_reason(describe(outcome)):
        replayed = replayed._replace(reason=outcome)  # A search may report it only as a question.
    elif replayed.reason and (difference := recorded.origin.explain_difference()):
        show(f"This is not the recorded failure. {difference}")
    if replayed.reason:
        # Without a suffix, this would overwrite the file of the search's first finding.
        fail(report(recorded.test, replayed, search.runs, file_suffix="-replayed"), reason_of(replayed))
    notice = not_reproduced(recorded, [step for _, step in replayed.run.steps])
    search = search.with_new_budget()
    with collecting_rarely():
        failure = search.find(generated)
    if failure is not None:
        found = report_findings(recorded.test, search.findings, file_suffix="-new")
        fail(f"{notice}\nThe test still fails. A new search found:\n{found}", reason_of(failure))
    search.evidence.weigh()
    show(notice)
    show(f"A new search of {pluralize(search.runs, 'run')} found no failure either.")
    show("If you have not fixed the operator, search again with a higher `seconds` or `runs`.")


def fail(text: str, reason: BaseException | None) -> NoReturn:
    """Raises the failure. This is the only kubesim frame that pytest shows."""
    raise AssertionError(text) from reason


def reason_of(failure: Failure) -> BaseException | None:
    """The error, if its traceback leads to the operator or the test."""
    reason = failure.reason
    return None if isinstance(reason, str | BrokenInvariantError) else reason


def id_of(test: Test) -> str:
    """The test's pytest node ID; outside pytest it is built from the file and the name."""
    running = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]
    if running:
        return running
    path = Path(test.__code__.co_filename)
    relative = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
    return f"{relative}::{test.__qualname__.replace('.', '::')}"


def is_strategy(value: object) -> bool:
    """Whether a value is a Hypothesis strategy. Does not import Hypothesis."""
    hypothesis = sys.modules.get("hypothesis.strategies")
    return hypothesis is not None and isinstance(value, hypothesis.SearchStrategy)


def generate_examples(strategies: dict[str, Any], count: int) -> list[Arguments]:
    """Generates `count` examples, the same ones every time."""
    if not strategies:
        return [{}]
    from hypothesis import HealthCheck, Phase, given, settings
    from hypothesis import strategies as st

    drawn: list[Arguments] = []

    @settings(
        max_examples=count, derandomize=True, database=None, deadline=None, phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )  # fmt: skip
    @given(st.fixed_dictionaries(strategies))
    def draw(arguments: Arguments) -> None:
        drawn.append(arguments)

    draw()
    return drawn


def kind_named(name: str | Resource, kinds: Sequence[CustomKind]) -> Resource:
    """The resource with this kind or plural name. A resource is returned unchanged."""
    if not isinstance(name, str):
        return name
    for resource in (*(kind.row for kind in kinds), *SERVED):
        if name.lower() in (resource.kind.lower(), resource.plural, resource.qualified):
            return resource
    raise MistakeError(f'there is no kind "{name}"; `keeps` takes a kind such as Secret')
