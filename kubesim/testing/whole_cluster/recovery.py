"""Waits for a cluster to recover, and fails the run if it does not."""

from collections.abc import Callable, Iterable

from kubesim.flags.delays import extra_delays
from kubesim.testing.checks import check_settled
from kubesim.testing.machines.cluster_machine import ClusterMachine
from kubesim.testing.whole_cluster import progress, remedies, traffic
from kubesim.testing.whole_cluster.fault_log import RECONNECT_SECONDS
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import State
from kubesim.testing.whole_cluster.store_history import StoreHistory
from kubesim.testing.whole_cluster.tenant import activity, namespaces

# An eviction takes 350 s, a forced detach 360 s, and a controller's back-off up to 1000 s.
RECOVERY_SECONDS_MAX = 1800
POLL_SECONDS = 17
REGISTER_SECONDS = 35  # The first request may go to a lost API server, and time out.
ACCEPTS_WRITES = "The API server accepts writes"


class Recovery:
    """Acts as an administrator after the last step of a run."""

    def __init__(self, machine: ClusterMachine, history: StoreHistory, *, has_tenant: bool = False) -> None:
        self._machine = machine  # Its `wait` keeps the history current.
        self._cluster = machine.cluster
        self._history = history
        self._faults = history.faults
        self._has_tenant = has_tenant
        self._properties = progress.PROPERTIES | (activity.PROGRESS if has_tenant else {})

    def insist(self, write: Callable[[], bool]) -> None:
        """Repeats a write while clients may still be failing over."""
        clock = self._cluster.sim.clock
        deadline = clock.now() + RECONNECT_SECONDS
        while not write():
            if clock.now() > deadline:
                self._machine.require(ACCEPTS_WRITES, [f"no write has succeeded for {RECONNECT_SECONDS} s"])
            self._machine.wait(POLL_SECONDS)

    def converge(self, more_remedies: Callable[[State], Iterable[str]] = lambda _: ()) -> None:
        """Waits until all properties of progress hold at once, and applies remedies in the meantime."""
        clock = self._cluster.sim.clock
        deadline = clock.now() + RECOVERY_SECONDS_MAX + sum(extra_delays(self._cluster.extra_config))
        lost = [node for node in self._cluster.runtimes if any(each.affects(node) for each in self._faults.present())]
        while True:
            self._machine.wait(POLL_SECONDS)
            situation = Situation(self._cluster, self._history.state, lost, self._history)
            due = [*remedies.preparations(situation.state), *more_remedies(situation.state)]
            if self._has_tenant:
                due += namespaces.releases(situation.state)
            name, problems = self._unmet_property(situation)
            if not problems and not due:
                return
            if clock.now() > deadline:
                self._machine.require(name, problems)
                self._machine.require(ACCEPTS_WRITES, (f"kubectl {each} fails" for each in due))
            for command in (*due, *remedies.workarounds(situation)):
                self._machine.kubectl(command)
            self._register_deleted_nodes(situation)

    def _unmet_property(self, situation: Situation) -> tuple[str, list[str]]:
        for name, check in self._properties.items():
            if problems := list(check(situation)):
                return name, problems
        if not self._faults.present() and (violations := self._cluster.run(check_settled(self._cluster))):
            return violations[0].invariant, list(map(str, violations))
        return "A Service answers", self._cluster.run(traffic.unanswered(situation))

    def _register_deleted_nodes(self, situation: Situation) -> None:
        """A kubelet registers its node only when it starts."""
        working = [node for node in self._cluster.runtimes if node not in situation.lost_nodes]
        deleted = [node for node in working if situation.state.get("Node", node) is None]
        if not deleted:
            return
        for node in deleted:
            restart(self._machine, f"kubelet/{node}")
        self._machine.wait(REGISTER_SECONDS)
        if deleted == working:
            # As upstream, evictions stay paused if a full disruption ends because a new zone appears.
            restart(self._machine, "controller-manager")


def restart(machine: ClusterMachine, target: str) -> None:
    """Restarts a host or a process, whether or not it is running."""
    machine.fault("crash", target)
    machine.fault("restart", target)
