"""Notes whether the owners, the causes, the requests and the Pods that a test names occur in one cluster."""

from collections.abc import Callable, Iterator
from functools import partial
from traceback import walk_stack

from kubesim.api import resources
from kubesim.api.stored import Stored
from kubesim.client.observer import Change, Observer
from kubesim.cluster.kinds import Owner
from kubesim.sim.doubts import Doubt
from kubesim.testing.test_run.evidence import Evidence
from kubesim.testing.test_run.places import own_calls

WORKLOADS = (
    resources.DEPLOYMENTS, resources.REPLICA_SETS, resources.REPLICATION_CONTROLLERS, resources.STATEFUL_SETS,
    resources.DAEMON_SETS, resources.JOBS, resources.CRON_JOBS,
)  # fmt: skip


class NoPods(list[Stored]):
    """An empty result of `pods()` that reports a loop over it. `len` and `not` are no loops."""

    def __init__(self, on_loop: Callable[[], object]) -> None:
        self._on_loop = on_loop

    def __iter__(self) -> Iterator[Stored]:
        if not self:
            self._on_loop()
        return super().__iter__()

    def __reduce__(self) -> tuple[type[list[Stored]], tuple[list[Stored]]]:
        return list, (self.copy(),)


class Witnesses:
    """Follows one cluster. Create it before the cluster starts."""

    def __init__(self, observer: Observer) -> None:
        self._doubts = observer.sim.trace.doubts
        self._evidence = Evidence()
        observer.listen(self._note_object, needs_heartbeats=False)

    def evidence(self, *, has_passed: bool) -> Evidence:
        """What this run has shown so far. The doubts of a run that has failed do not matter."""
        evidence = Evidence(doubts=list(self._doubts) if has_passed else [])
        evidence.add(self._evidence)
        return evidence

    def note_pods(self, pods: list[Stored], text: str, owner: Owner | None, line: str) -> list[Stored]:
        """Notes a result of `pods(text)`, and returns it. `line` is "" if the caller is not the user's code."""
        if owner is not None:
            self._note_owner(owner, text, line, has_pods=bool(pods))
        if not line:
            return pods
        if pods:
            self._evidence.loops[line] = False
            return pods
        return NoPods(partial(self._evidence.loops.setdefault, line, True))

    def expect_cause(self, text: str) -> Callable[[], None]:
        """Notes the cause of a `leads_to`. Returns a function to call when it is true.

        Each call of a helper needs a witness, but not each turn of a loop: a test may state a rule for all nodes.
        """
        key = f"{', called at '.join(own_calls(walk_stack(None)))}: {text}".removeprefix(": ")
        remedy = "make it happen before the test ends, or use `never` to assert that it does not"
        self._evidence.sought[key] = Doubt(f"{key} was never true, so `leads_to` checked nothing", remedy)
        return partial(self._evidence.seen.add, key)

    def note_requests(self, line: str, *, has_results: bool) -> None:
        """Notes that a line has read the number of failed requests."""
        key = f"{line}: no request had ended yet".removeprefix(": ")
        if has_results:
            self._evidence.seen.add(key)
        else:
            remedy = "let time pass after `cluster.traffic(...)`, for example with `await cluster.run_for(10)`"
            self._evidence.sought[key] = Doubt(f"{key}, so `failed` checked nothing", remedy)

    def _note_owner(self, owner: Owner, text: str, line: str, *, has_pods: bool) -> None:
        key = _key_of(owner)
        if has_pods:
            self._evidence.seen.add(key)
        elif key not in self._evidence.sought:
            plural = (owner.resource or resources.DEPLOYMENTS).plural
            self._evidence.sought[key] = Doubt(
                f'{line}: the owner "{text}" never existed, so pods() could not find a Pod'.removeprefix(": "),
                f'correct the name, or assert its absence with `cluster.get("{plural}", "{owner.name}") is None`',
            )

    def _note_object(self, change: Change) -> None:
        if change.old is not None or change.resource == resources.EVENTS:
            return
        self._evidence.seen.add(_key_of(Owner(change.new.name, change.resource)))
        if change.resource.custom or change.resource in WORKLOADS:  # A Service of that name owns no Pods.
            self._evidence.seen.add(_key_of(Owner(change.new.name, None)))


def _key_of(owner: Owner) -> str:
    return f"{owner.resource.qualified if owner.resource else ''}/{owner.name}"
