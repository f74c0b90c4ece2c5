"""Tracks a student's progress: observes the cluster from the start of the exercise and evaluates every goal.

Goals about the history (`always`, `never`, `eventually`, `throughout`) are evaluated after every change, because on a
busy machine the observer publishes the changes of many seconds at once. Other object checks are evaluated after such a
batch. Active checks (a request, a permission) run on demand.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from msgspec.structs import replace

from kubesim.api.resources import LEASES, NAMESPACES, NETWORK_POLICIES, PODS
from kubesim.api.traffic import REFUSED
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.users import User, with_standard_groups
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.history.where import ANY_OF, Where, show
from kubesim.kubectl.command import resource_named
from kubesim.lessons.exercise.files import Workspace, check_of, judge, judge_objects, objects_in, quoted, read
from kubesim.lessons.exercise.initial_state import InitialState
from kubesim.lessons.exercise.isolation import first_breach
from kubesim.lessons.exercise.load import Exercise
from kubesim.lessons.exercise.permissions import current_grants, first_violation
from kubesim.lessons.exercise.results import Result, doubts_of
from kubesim.lessons.exercise.schema import Access, Command, File, Goal, Permissions, Request
from kubesim.lessons.exercise.unchanged import ProtectedObjects
from kubesim.lessons.exercise.undecided.fields import Facts
from kubesim.lessons.exercise.undecided.goals import Observed, deciding_result
from kubesim.lessons.exercise.undecided.tracking import Unknown, UnknownResults
from kubesim.proxy.path_log import undrawn_requests
from kubesim.scenario.judging.check import MISSING, ParsedCheck, World, parse_check, value_at
from kubesim.sim import Clock
from kubesim.sim.doubts import Doubt, Doubts

COMMAND_SECONDS = 10
RECOVERY_SECONDS_MAX = 300
RECOVERY_POLL_SECONDS = 10
HISTORY = ("always", "never", "eventually")
KINDS_OF_GOALS = {"isolated": (PODS, NAMESPACES, NETWORK_POLICIES)}
PATH_DOT = re.compile(r"\.(?![^\[]*\])")  # Not in a key, as in `labels[app.kubernetes.io/name]`.
SEEN_BY_SENDER = {REFUSED: "connection refused", "unresolved": "the DNS name does not resolve"}


class GoalHistory(NamedTuple):
    """What is known about a goal, and cannot be read from the cluster after a restart."""

    is_given: bool
    holds: bool  # The last result of its check.
    has_held: bool
    has_failed: bool
    seen: str
    found: str
    doubt: Sequence[str] = ()  # The reason and the remedy, if it may have held.


class TrackedGoal:
    """A goal, and whether its check is true now, has ever been true, and has ever been false."""

    def __init__(self, goal: Goal, clock: Clock, initial: InitialState) -> None:
        self.goal = goal
        self._initial = initial
        self.protected = [ProtectedObjects(entry) for entry in goal.unchanged or ()]
        self.check = None if goal.check is None else parse_check(goal.check, clock)
        named = [parse_check(check_of(value)) for value in goal.file.values] if goal.file is not None else []
        self.kinds = [kind for check in (self.check, *named) if check is not None for kind in check.resources]
        self.kinds += [*(each.check.resource for each in self.protected), *KINDS_OF_GOALS.get(goal.kind, ())]
        if goal.file is not None:
            self.kinds += Where(goal.file.where).others
        if goal.command is not None:
            self.kinds += Where({**goal.command.where, "prints": goal.command.prints}).others
        self.is_about_history = goal.kind in HISTORY or any(each.entry.throughout for each in self.protected)
        self.is_given = False
        self.keeps_failure = False
        self._holds = self._has_held = self._has_failed = False
        self._seen = self._found = ""
        self._doubt: Doubt | None = None
        self.has_had_object = False  # Whether its check has ever selected one, regardless of `where`.
        self.has_passed = False  # The last result, if it is an active check.

    def history(self) -> GoalHistory:
        """The state to store for a restart."""
        holds = self.has_passed if self.check is None else self._holds
        doubt = (self._doubt.reason, self._doubt.remedy) if self._doubt else ()
        return GoalHistory(self.is_given, holds, self._has_held, self._has_failed, self._seen, self._found, doubt)

    def restore(self, history: GoalHistory) -> None:
        """Continues from an earlier run."""
        self.is_given, self._holds, self._has_held, self._has_failed, self._seen, self._found, doubt = history
        self._doubt = Doubt(doubt[0], doubt[1]) if doubt else None

    def look(self, facts: Facts) -> None:
        """Evaluates the check against the current objects. An undecided moment is no part of the goal's history."""
        world = facts.world
        if self.keeps_failure and not self._holds:
            return
        if self.check is not None:
            self._holds = self.check.holds(world)
            self.has_had_object = self.has_had_object or self.check.has_subject(world)
            self._seen = "" if self._holds else present_status(self.check, world)
            if not self.result().lost and self._holds == (self.goal.kind == "never"):
                self._found = fields_found(self.check, world)
            if (unknown := deciding_result(self.goal, facts, Observed())) is not None:
                self._doubt = unknown.doubt
                return
            # `eventually` may have held for an object that no longer exists, unless another has taken its place.
            if self.goal.kind != "eventually" or self.check.named(world) is not None:
                self._doubt = None
            self._has_held |= self._holds
            self._has_failed |= not self._holds
        elif self.protected and not self._has_failed:
            self._compare(world)

    def _compare(self, world: World) -> None:
        """Evaluates an `unchanged` goal. It has failed for good if an entry with `throughout` does not hold."""
        changes = [(each, each.first_change(self._initial.objects[each.key], world)) for each in self.protected]
        final = [change for each, change in changes if change and each.entry.throughout]
        self._seen = next(iter(final or [change for _, change in changes if change]), "")
        self._holds = not self._seen
        self._has_failed = bool(final)

    def result(self) -> Result:
        """The current result. Active checks have not run yet."""
        if self.goal.kind in ("always", "never"):
            lost = self._has_held if self.goal.kind == "never" else self._has_failed
            return self.found(not lost)._replace(lost=lost).with_doubt(None if lost else self._doubt)
        if self.protected and self._has_failed:
            return self.found(holds=False, seen=self._seen)._replace(lost=True)
        if self.goal.kind == "eventually":
            return self.found(self._has_held, self._seen).with_doubt(None if self._has_held else self._doubt)
        return self.found(self._holds, self._seen).with_doubt(self._doubt)

    def found(self, holds: bool, seen: str = "") -> Result:
        """Builds a result with the goal's text and points."""
        seen, found = ("", "") if holds else (self.goal.otherwise or seen, self._found)
        if self.goal.otherwise:
            found = ""
        return Result(self.goal.say, holds, seen=seen, points=self.goal.points, given=self.is_given, found=found)


class Progress:
    """Evaluates one exercise on one cluster after `begin`. `files` is the student's working directory.

    After a restart, pass the `initial` state of the earlier run, and its `history` and `unknown_results` to `begin`.
    `is_author`: the exercise is being tested, so a doubt has the remedy for its author.
    """

    def __init__(
        self,
        cluster: SimCluster,
        exercise: Exercise,
        files: Workspace = Path(),
        initial: InitialState | None = None,
        *,
        is_author: bool = False,
    ) -> None:
        self.initial = initial or InitialState()
        self._cluster = cluster
        self._files = files
        self._gives = exercise.spec.gives
        self._is_author = is_author
        self._unknown = UnknownResults(cluster.sim.trace.doubts, {})
        self.other_files: Callable[[str], str | None] = lambda _: None  # Reads files from a page's shell.
        self._goals = [TrackedGoal(goal, cluster.sim.clock, self.initial) for goal in exercise.spec.expect]
        self._kinds = {resource.kind for watched in self._goals for resource in watched.kinds}
        self._is_timed = any(watched.check.is_timed for watched in self._goals if watched.check is not None)
        self._looking = False
        self.was_solved = False  # Whether all goals have held at once. Active checks only count when they run.
        self.doubts = Doubts()  # Those of the moments at which no goal was missed, but not all held.
        self.on_solved: Callable[[], object] = lambda: None  # Called whenever all goals hold.

    async def begin(
        self, history: Mapping[str, GoalHistory] | None = None, unknown: Unknown | None = None
    ) -> list[Result]:
        """Evaluates the goals for the first time, and starts to watch the kinds that they need."""
        observer = self._cluster.observer
        await observer.follow_all(kind for watched in self._goals for kind in watched.kinds)
        self._complete_initial_state()
        self._unknown = UnknownResults(self._cluster.sim.trace.doubts, unknown or {}, is_author=self._is_author)
        earlier = {watched: history[key] for key, watched in self._by_key().items() if history and key in history}
        await self._wait_for_recovery(earlier)
        for watched, each in earlier.items():
            watched.restore(each)
        results = await self.results()
        for watched, result in zip(self._goals, results, strict=True):
            if watched not in earlier:
                watched.is_given = result.holds
        observer.listen(self._changed, needs_heartbeats=self._is_timed or LEASES.kind in self._kinds)
        return results

    def history(self) -> dict[str, GoalHistory]:
        """The state of each goal, for `begin` after a restart."""
        return {key: watched.history() for key, watched in self._by_key().items()}

    def unknown_results(self) -> Unknown:
        """The containers whose programs have not run, for `begin` after a restart."""
        return self._unknown.save()

    def goals_without_objects(self) -> list[Goal]:
        """The goals that test or count certain objects, none of which has existed."""
        checks = ((each.goal, each.goal.check) for each in self._goals if not each.has_had_object)
        return [
            goal
            for goal, check in checks
            if check is not None
            and (check.where or check.count == 0)
            and ("/" in check.get or check.selector or check.namespace not in ("default", "*"))
        ]

    def _by_key(self) -> dict[str, TrackedGoal]:
        """The goals by their number and text, so that an edited exercise does not get the history of another goal."""
        return {f"{number} {watched.goal.say}": watched for number, watched in enumerate(self._goals, 1)}

    async def _wait_for_recovery(self, earlier: Mapping[TrackedGoal, GoalHistory]) -> None:
        """Waits until the checks give their earlier results. A new kubelet first reports its Pods as not ready."""
        for _ in range(RECOVERY_SECONDS_MAX // RECOVERY_POLL_SECONDS):
            self._cluster.observer.flush()
            if all([await self._has_recovered(watched, each) for watched, each in earlier.items()]):
                return
            await self._cluster.run_for(RECOVERY_POLL_SECONDS)

    async def _has_recovered(self, watched: TrackedGoal, earlier: GoalHistory) -> bool:
        if watched.check is not None:
            return watched.check.holds(self._cluster.observer.latest) == earlier.holds
        needs_containers = watched.goal.kind in ("request", "command")
        return not (needs_containers and earlier.holds) or (await self._result(watched)).holds

    def _complete_initial_state(self) -> None:
        observer = self._cluster.observer
        observer.flush()
        server = self._cluster.apiserver
        for watched in self._goals:
            for each in watched.protected:
                self.initial.objects.setdefault(each.key, each.select(observer.latest))
            if (goal := watched.goal.permissions) is not None and server is not None:
                index = server.authorizer.index
                self.initial.grants = self.initial.grants or current_grants(index)
                rules = index.role_rules({"kind": "ClusterRole", "name": goal.role}, "")
                self.initial.roles.setdefault(goal.role, rules or ())

    def require_continuously(self) -> None:
        """From now on, a `now` goal that fails for a moment stays failed."""
        for watched in self._goals:
            watched.keeps_failure = watched.goal.kind == "now"

    async def results(self) -> list[Result]:
        """The current result of every goal."""
        self._cluster.observer.flush()
        self._unknown.refresh(self._cluster.observer.latest)
        self._look()
        results = [await self._result(watched) for watched in self._goals]
        for watched, result in zip(self._goals, results, strict=True):
            watched.has_passed = result.holds
        self._note_if_solved(results)
        return results

    async def _result(self, watched: TrackedGoal) -> Result:
        goal = watched.goal
        if goal.request is not None:
            observed, seen = await self._send(goal.request)
            return watched.found(observed.holds, seen).with_doubt(self._doubt_about(goal, observed))
        if goal.access is not None:
            return watched.found(self._is_allowed(goal.access) == goal.access.allowed)
        if goal.isolated is not None:
            breach = first_breach(goal.isolated, self._cluster.observer.latest)
            return watched.found(not breach, breach)
        if goal.permissions is not None:
            violation = self._violation(goal.permissions)
            return watched.found(not violation, violation)
        if goal.file is not None:
            holds, seen = self._judge(goal.file)
            found = "" if holds or seen or goal.otherwise else self._missed_fields(goal.file)
            observed = Observed(holds, has_file=bool(goal.file.values) and self._has_file(goal.file.path))
            return watched.found(holds, seen)._replace(found=found).with_doubt(self._doubt_about(goal, observed))
        if goal.command is not None:
            holds, printed = await self._run(goal.command)
            is_explained = holds or goal.command.where or goal.otherwise
            found = "" if is_explained else quoted("the command's output", printed)
            return watched.found(holds)._replace(found=found).with_doubt(self._doubt_about(goal, Observed(holds)))
        return watched.result()

    def _doubt_about(self, goal: Goal, observed: Observed) -> Doubt | None:
        self._unknown.refresh(self._cluster.observer.latest)  # The check itself may have taken time.
        unknown = deciding_result(goal, self._facts(), observed)
        return None if unknown is None else unknown.doubt

    def _facts(self) -> Facts:
        world = self._cluster.observer.latest
        return Facts(world, self._unknown.by_object(world), clock=self._cluster.sim.clock)

    def _has_file(self, path: str) -> bool:
        try:
            return self.other_files(path) is not None or read(self._files, path) is not None
        except UnicodeError:
            return False

    def _judge(self, goal: File) -> tuple[bool, str]:
        """Judges a file in the student's directory and in a page's shell. One answer is enough, and so is one edit."""
        places = [self._files, *([] if self.other_files(goal.path) is None else [self.other_files])]
        given = self._gives.get(goal.path, "")
        verdicts = [judge(goal, place, self._cluster.observer.latest, given) for place in places]
        if verdicts[0][0] != goal.unchanged or len(verdicts) == 1:
            return verdicts[0]
        holds, seen = verdicts[1]
        has_two_copies = isinstance(self._files, Path) and (self._files / goal.path).exists()
        return holds, f"{seen} (the copy in the simulated shell)" if seen and has_two_copies else seen

    def _missed_fields(self, goal: File) -> str:
        """Describes what the closest object in a manifest lacks."""
        try:
            text = self.other_files(goal.path) or read(self._files, goal.path) or ""
        except UnicodeError:
            return ""
        where = Where(goal.where)
        world = self._cluster.observer.latest
        closest = min(objects_in(text, where), key=lambda each: len(where.missed(each, world)), default=None)
        return "" if closest is None else missed_fields(where, closest, world)

    async def _run(self, command: Command) -> tuple[bool, str]:
        """Runs a command. Returns whether it gave the expected result, and its output."""
        from kubesim.lessons.exercise.goal_shell import run_within, shell_on  # Most exercises run no command.

        with undrawn_requests():
            ended = await run_within(shell_on(self._cluster), command.run, COMMAND_SECONDS)
        world = self._cluster.observer.latest
        printed = (ended.stdout + ended.stderr).strip()
        expected = command.prints.strip() if isinstance(command.prints, str) else command.prints
        where = Where(command.where, clock=self._cluster.sim.clock)
        holds = (
            (ended.code == 0) == command.succeeds
            and (expected is None or Where({"prints": expected}).holds({"prints": printed}, world))
            and (not command.where or judge_objects(where, "", ended.stdout, world)[0])
        )
        return holds, printed

    async def _send(self, request: Request) -> tuple[Observed, str]:
        """Sends a request. Returns whether the goal holds and where the request ended, and what the sender saw.

        A missing sender or an invalid target does not prove that traffic is blocked.
        """
        # Most exercises send no request.
        from kubesim.why.network.packet import InvalidTargetError, TraceError, sender_of, trace_packet

        try:
            sender_of(self._cluster, request.from_, request.namespace)
        except TraceError as error:
            return Observed(), str(error)
        try:
            trace = await trace_packet(self._cluster, request.from_, request.to, request.namespace, hidden=True)
        except TraceError as error:
            return Observed(not request.answered and not isinstance(error, InvalidTargetError)), str(error)
        is_answered = trace.arrived and trace.code < 400
        pod = trace.pod or trace.refusing_pod
        observed = Observed(
            is_answered == request.answered, is_answered=is_answered, pod=pod, service=trace.failed_service
        )
        if trace.arrived:
            return observed, f"HTTP {trace.code}" if trace.code else "connected"
        return observed, SEEN_BY_SENDER.get(trace.outcome, "no answer")

    def _is_allowed(self, access: Access) -> bool:
        what, _, subresource = access.resource.partition("/")
        resource = resource_named(what)
        server = self._cluster.apiserver
        # A RoleBinding grants nothing cluster-scoped, apart from access to its own Namespace object.
        is_one_namespace = resource == NAMESPACES and access.verb in ("get", "update", "patch", "delete")
        namespace = access.namespace if resource.namespaced or is_one_namespace else ""
        wanted = Attributes(access.verb, namespace, resource.group, resource.plural, subresource)
        return server is not None and server.authorizer.decide(with_standard_groups(User(access.as_)), wanted).allowed

    def _violation(self, goal: Permissions) -> str:
        server = self._cluster.apiserver
        if server is None:
            return "the API server is not running"
        role = self.initial.roles.get(goal.role, ())
        return first_violation(goal, server.authorizer.index, self.initial.grants, role)

    def _changed(self, change: Change) -> None:
        self._unknown.see(change, self._cluster.observer.latest)
        for watched in self._goals:
            if watched.is_about_history and any(resource.kind == change.kind for resource in watched.kinds):
                watched.look(self._facts())
        if not self._looking and (self._is_timed or change.kind in self._kinds):
            self._looking = True
            loop = self._cluster.sim.loop
            loop.call_at_ns(loop.now_ns, self._look)

    def _look(self) -> None:
        self._looking = False
        facts = self._facts()
        for watched in self._goals:
            watched.look(facts)
        self._note_if_solved([watched.result() for watched in self._goals])

    def _note_if_solved(self, results: Sequence[Result]) -> None:
        if all(result.holds for result in results):
            self.was_solved = True
            self.on_solved()
        elif not any(result.is_missed for result in results):
            for doubt in doubts_of(results):
                self.doubts.add(doubt)


def fields_found(check: ParsedCheck, world: World) -> str:
    """Describes an object's scalar fields that fail the check, or how many objects match."""
    stored = check.named(world)
    if stored is None and check.name:
        return f"there is no {check.resource.kind} {check.name}"
    if stored is None:
        selected = replace(check, where=Where({})).matching(world)
        if not selected:
            return f"there are no such {check.resource.plural}"
        which = "that miss this goal" if check.most == 0 else "with the tested values"
        return f"{check.resource.plural} {which}: {len(check.matching(world))} of {len(selected)}"
    return missed_fields(check.where, stored.object, world)


def missed_fields(where: Where, found: Any, world: World) -> str:
    """Describes the scalar fields of an object that fail their tests."""
    values = {path: value_at(found, path) for path in where.missed(found, world) if path != ANY_OF}
    plain = (
        f"{'.'.join(PATH_DOT.split(path)[-2:])}: {show(value)}"
        for path, value in values.items()
        if not isinstance(value, list | dict)
    )
    return ", ".join(plain)


def present_status(check: ParsedCheck, world: World) -> str:
    """Describes the first status field that fails the check. Spec fields would reveal the solution."""
    stored = check.named(world)
    if stored is None:
        return ""
    for path in check.where.missed(stored.object, world):
        value = value_at(stored.object, path)
        if path.startswith("status."):
            is_number = type(check.where.wanted[path]) is int or path.endswith("Replicas")
            if value is MISSING and is_number and path.count(".") == 1:
                value = 0  # A status omits its counts of 0. A nested number, such as an exit code, does not exist yet.
            return f"{path.removeprefix('status.')}: {show(value)}"
    return ""
