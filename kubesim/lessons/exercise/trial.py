"""Tests an exercise, using a new cluster in virtual time for each attempt.

The initial state must be broken. The solution and all alternative solutions must reach every goal. A mistake must never
count as solved, even briefly, because a student who sees "Solved" stops working. A doubt matters if it is about a step
of the setup, or if only undecided goals stand between an attempt and its verdict.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.masking import masked_command
from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import ControlPlanePods
from kubesim.kubectl import Kubectl, KubectlError, ManifestError
from kubesim.lessons.exercise.durability import Candidate, DurabilityCheck
from kubesim.lessons.exercise.files import resolve_values
from kubesim.lessons.exercise.load import PREPARE_SECONDS, Exercise, check_solution_files
from kubesim.lessons.exercise.progress import Progress
from kubesim.lessons.exercise.results import Result, doubts_of
from kubesim.lessons.exercise.schema import Mistake, Repair
from kubesim.scenario import ScenarioError
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of, nodes_of
from kubesim.sim import because
from kubesim.sim.doubts import Doubt

if TYPE_CHECKING:
    from kubesim.kubectl.shell import StudentShell

# Creates a shell with these files, in place of the default one, whose only kubesim command is `ssh`.
ShellFactory = Callable[[SimCluster, Mapping[str, str], ControlPlanePods | None], "StudentShell"]
PATIENCE_SECONDS = 300  # How long the initial state is observed, and how long the last command may need to take effect.
STEPPING_SECONDS = 1800  # The time limit of a solution's command, and of a script that can use `kubesim step`.
COMMAND_SECONDS = 40  # The pause between two commands, so that each can take effect.
# Seconds between evaluations of the goals. The first are short, because most changes happen early.
LOOKS_AT_A_MISTAKE = (1, 4, 15, 30, 40)
LOOKS_AT_A_REPAIR = (10, 30, 30, 30, 60, 60, 80, 30)
ALREADY_SOLVED = "the initial state already satisfies its goals, at least for a moment"


async def play_start(cluster: SimCluster, exercise: Exercise) -> None:
    """Puts a booted cluster into the exercise's broken initial state."""
    await ScenarioRun(exercise.start, lambda _: None, cluster=cluster).play()
    for script in exercise.spec.prepare:
        due = cluster.sim.clock.now() + PREPARE_SECONDS  # A fixed duration makes the cluster's age predictable.
        if problems := await Attempt(cluster, exercise, {}).type([script]):
            raise ScenarioError(f"{exercise.start.locate('spec', 'prepare')}: prepare: {problems[0]}")
        await cluster.run_for(max(0, due - cluster.sim.clock.now()))


def _name_of(script: str) -> str:
    first, *others = script.strip().splitlines()
    return f'the block that begins with "{first}"' if others else f'"{first}"'


class Attempt:
    """A simulated student: a shell whose home has `files`, and the goal checks."""

    def __init__(
        self, cluster: SimCluster, exercise: Exercise, files: Mapping[str, str], shell: StudentShell | None = None
    ) -> None:
        from kubesim.lessons.exercise.goal_shell import shell_on  # Most exercises start without a shell.

        self.cluster = cluster
        self._exercise = exercise
        self.shell = shell or shell_on(cluster, files)
        self._script_seconds = STEPPING_SECONDS if shell else PATIENCE_SECONDS
        self.progress = Progress(cluster, exercise, self.shell.read, is_author=True)
        self.doubts: list[Doubt] = []  # Those of the undecided goals that a solution should have reached.
        self._durability = DurabilityCheck(cluster, exercise)
        self._candidates: list[Candidate] = []
        if self._durability.is_enabled:
            self.progress.on_solved = self._capture

    async def type(self, scripts: Sequence[str]) -> list[str]:
        """Runs scripts with pauses between them, and returns a message for each failure."""
        from kubesim.lessons.exercise.goal_shell import run_within

        problems = []
        for number, script in enumerate(scripts):
            await self.cluster.run_for(COMMAND_SECONDS if number else 0)
            ended = await run_within(self.shell, script, self._script_seconds)
            if ended.code:
                reason = ended.stderr.strip() or f"exit code {ended.code}"
                problems.append(f"{_name_of(script)} failed: {reason}")
        return problems

    async def missed(self) -> list[Result]:
        """The goals that do not hold now, are undecided, or fail the durability check."""
        return [each for each in await self._results() if not each.holds]

    async def was_solved(self) -> bool:
        """Whether a check at any time so far would have reported "Solved"."""
        if not self._durability.is_enabled:
            return self.progress.was_solved
        for candidate in self._candidates:
            if not await self._durability.check(candidate):
                return True
        return False

    async def unsolved(self, looks: Sequence[float]) -> list[str]:
        """Waits until all goals pass the durability check, or else hold twice in a row. Returns those missed."""
        held = False
        for seconds in looks:
            await self.cluster.run_for(seconds)
            results = await self._results()
            missed = {index: each for index, each in enumerate(results) if each.is_missed}
            holds = all(each.holds for each in results)
            if holds and (held or self._durability.is_enabled):
                break
            held = holds
        self.doubts += doubts_of(results)
        return [self._describe_missed(index, each) for index, each in missed.items()]

    async def _results(self) -> list[Result]:
        return await self._durability.confirm(await self.progress.results())

    def _describe_missed(self, index: int, result: Result) -> str:
        """Gives the author the goal's line, and what was seen."""
        where = self._exercise.start.locate("spec", "expect", index)
        seen = result.found or result.seen
        command = self._exercise.spec.expect[index].command
        if command and isinstance(command.prints, str) and command.prints in result.found.partition('"')[2]:
            seen += "; `prints: TEXT` must equal the whole output, and `prints: {contains: TEXT}` a part of it"
        if command and isinstance(command.prints, bool):
            seen += "; YAML reads the value of `prints` as a boolean, so put it in quotes"
        return f"{where}: expect.{index}: not solved: {result.say}" + (f": {seen}" if seen else "")

    def _capture(self) -> None:
        candidate = self._durability.capture()
        if not self._candidates or self._candidates[-1] is not candidate:
            self._candidates.append(candidate)


@asynccontextmanager
async def attempt_at(
    exercise: Exercise, seed: int | None, files: Mapping[str, str], shell: ShellFactory | None = None
) -> AsyncIterator[Attempt]:
    """The exercise's cluster as a student gets it."""
    start = exercise.start
    nodes = nodes_of(start.scenario, start.folder)
    pods = ControlPlanePods(nodes[0]) if exercise.spec.control_plane_pods and nodes else None
    cluster = cluster_of(
        start.scenario, exercise.spec.seed if seed is None else seed, start.folder,
        nodes=nodes if pods is None else (pods.node, *nodes[1:]),
    )  # fmt: skip
    if pods is not None:
        pods.follow(cluster)
    async with cluster:
        await play_start(cluster, exercise)
        home = {**files, **exercise.spec.gives}
        attempt = Attempt(cluster, exercise, home, shell(cluster, home, pods) if shell else None)
        await attempt.progress.begin()
        yield attempt


async def trial(
    exercise: Exercise,
    *,
    seed: int | None = None,
    untouched: list[Result] | None = None,
    doubts: list[Doubt] | None = None,
    shell: ShellFactory | None = None,
) -> list[str]:
    """The problems with the initial state and the solution. It omits a solution that `needs` other programs.

    `untouched` receives the results of an empty answer, and `doubts` those that matter.
    """
    doubts = [] if doubts is None else doubts
    check_solution_files(exercise)
    async with attempt_at(exercise, seed, {}, shell) as attempt:
        for _ in range(PATIENCE_SECONDS // COMMAND_SECONDS):
            results = await attempt.progress.results()
            await attempt.cluster.run_for(COMMAND_SECONDS)
        if untouched is not None:
            untouched += results
        if await attempt.was_solved():
            return [ALREADY_SOLVED]
        doubts += (each for each in attempt.cluster.sim.trace.doubts if not each.container)
        doubts += attempt.progress.doubts
        if exercise.spec.needs:
            return []
        problems = await solve(attempt.cluster, exercise)
        for name, parts in exercise.spec.files.items():
            attempt.shell.write(name, "\n".join(resolve_values(parts, attempt.cluster.observer.latest)))
        looks = LOOKS_AT_A_REPAIR if exercise.spec.check_durability else (PATIENCE_SECONDS,)
        problems += [*await attempt.type(exercise.spec.scripts), *await attempt.unsolved(looks)]
        doubts += [*attempt.doubts, *doubts_in_selections(exercise, attempt.progress)]
        return problems


def doubts_in_selections(exercise: Exercise, progress: Progress) -> Iterator[Doubt]:
    """The goals that hold only because their objects never existed, unless a mistake shows that they can fail."""
    tested = [mistake.misses for mistake in exercise.spec.mistakes if mistake.misses]
    for goal in progress.goals_without_objects():
        if not goal.say.startswith(tuple(tested)):
            reason = f'the goal "{goal.say}" proves nothing, because it has never selected an object'
            yield Doubt(reason, "correct its name, selector or namespace, or add a mistake that `misses` it")


async def try_repair(
    exercise: Exercise,
    repair: Repair,
    *,
    seed: int | None = None,
    doubts: list[Doubt] | None = None,
    shell: ShellFactory | None = None,
) -> list[str]:
    """Tests an alternative solution or a mistake. Returns the problems if it is wrongly rejected or accepted."""
    doubts = [] if doubts is None else doubts
    async with attempt_at(exercise, seed, exercise.manifests(), shell) as attempt:
        problems = await attempt.type(repair.run)
        if not isinstance(repair, Mistake):
            problems += await attempt.unsolved(LOOKS_AT_A_REPAIR)
            doubts += attempt.doubts
            return problems
        for seconds in LOOKS_AT_A_MISTAKE:
            await attempt.cluster.run_for(seconds)
            missed = [each for each in await attempt.missed() if each.say.startswith(repair.misses)]
            if any(each.lost for each in missed):
                break
        if await attempt.was_solved():
            return [*problems, "it is accepted as a solution, at least briefly"]
        doubts += attempt.progress.doubts
        if not any(each.is_missed for each in missed):
            doubts += doubts_of(missed)
        return problems if missed else [*problems, f'it does not fail the goal "{repair.misses}"']


async def solve(cluster: SimCluster, exercise: Exercise) -> list[str]:
    """Runs the solution's kubectl commands as a student would, and returns a message for each failure."""
    kubectl = Kubectl(cluster.client, exercise.start.folder, consent=exercise.start.consent)
    problems = []
    for line in exercise.spec.solution:
        try:
            with because(f"kubectl {masked_command(line)}"), lenient_syntax(exercise.start.consent.warn):
                async with asyncio.timeout(STEPPING_SECONDS):
                    await kubectl.run(line)
        except TimeoutError:
            problems.append(f'"kubectl {line}" did not finish within {STEPPING_SECONDS} s')
        except (ApiError, KubectlError, ManifestError, TransportError) as error:
            problems.append(f'"kubectl {line}" failed: {error}')
        await cluster.run_for(COMMAND_SECONDS)
    return problems
