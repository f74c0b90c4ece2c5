"""The student's node: starts and kills its kubelet, and checks its Lease and its Ready condition."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.labs import RuleViolationError, Run, Write

from .rules import NODE_OF, STALE_SECONDS, ready_condition, seconds_since

KUBELET = "my-kubelet"
NODE = "node-1"
SECOND_NODE = "node-2"
DEADLINE_SECONDS = 30
DOWN_SECONDS = 15
LEASE_AGE_SECONDS_MAX = 20
IDLE_SECONDS = 0.37  # Longer than a failed pull, and out of step with a kubelet that polls.
IDLE_CHECKS_MAX = 15
# The keys of `run.state`.
DELETED = "deleted"  # By name: when the script deleted a Pod.
UP_SINCE = "up since"  # The kubelet's last start. It is missing while the kubelet is down.


def own_node(run: Run) -> str:
    """The node of the student's kubelet."""
    return run.cluster.nodes[0].name


def other_node(run: Run) -> str:
    """The name of a node that is not in this cluster."""
    return SECOND_NODE if own_node(run) == NODE else NODE


async def vacate_node(run: Run) -> None:
    """Removes the built-in kubelet, which has created the Node and its Lease."""

    async def excuse_late_status(write: Write) -> None:
        """A deletion can still overtake a status write. No text announces that 404, so a crash is excused."""
        is_late = write.name in deleted and run.now < deleted[write.name] + STALE_SECONDS
        if is_late and (write.resource, write.subresource, write.before) == (PODS, "status", None):
            run.note_fault(f"delete Pod {write.name} just before the write of its status")

    run.state[NODE_OF] = {KUBELET: own_node(run)}
    deleted = run.state[DELETED] = dict[str, float]()
    run.connection.before_write.append(excuse_late_status)
    await run.cluster.remove(f"kubelet/{own_node(run)}")


async def start_kubelet(run: Run) -> None:
    """Starts the student's kubelet, or restarts it some time after `kill_kubelet`."""
    if KUBELET in run.started:
        await run.wait(DOWN_SECONDS)
        run.cluster.faults.restart(KUBELET)
    else:
        run.start_replica(KUBELET, KUBELET, host=own_node(run))
        await run.wait(1)
    run.state[UP_SINCE] = run.now


def kill_kubelet(run: Run) -> None:
    """Kills the student's kubelet."""
    del run.state[UP_SINCE]
    run.cluster.faults.crash(KUBELET)


@asynccontextmanager
async def restarting_after(run: Run, method: str, rule: str) -> AsyncIterator[None]:
    """Kills the kubelet before its next call of a CRI method returns, and restarts it. The block causes that call."""
    is_called = asyncio.Event()

    async def block(called: str, has_failed: bool) -> None:
        if called == method and not has_failed:
            is_called.set()
            await asyncio.Event().wait()  # Killing the kubelet cancels the call.

    run.after_cri_call.append(block)
    yield
    await run.within(DEADLINE_SECONDS, rule, f"you call {method}", lambda: "" if is_called.is_set() else "you have not")
    run.after_cri_call.remove(block)
    run.note(f"kills {KUBELET} directly after {method}")
    kill_kubelet(run)
    await start_kubelet(run)


async def wait_until_idle(run: Run) -> None:
    """Waits for a pause between the kubelet's passes, for a limited time."""
    for _ in range(IDLE_CHECKS_MAX):
        before = (run.connection.requests.total(), len(run.cluster.sim.trace.records))
        await run.wait(IDLE_SECONDS)
        if before == (run.connection.requests.total(), len(run.cluster.sim.trace.records)):
            return


def is_kubelet_up(run: Run) -> bool:
    """Whether the script has started the kubelet, and not killed it since."""
    return UP_SINCE in run.state


async def mark_not_ready(run: Run, status: str) -> None:
    """Sets the Node's Ready condition to False or Unknown."""
    run.note(f"marks {own_node(run)} Ready={status}")
    patch = {"status": {"conditions": [{"type": "Ready", "status": status}]}}
    await run.cluster.client.patch(NODES, own_node(run), patch, subresource="status")


async def expect_node_ready(run: Run, rule: str = "node-not-ready") -> None:
    """Waits until the Node's Ready condition is True."""

    def problem() -> str:
        condition = ready_condition(run.get(NODES, own_node(run)) or {"status": {}})
        return "" if condition == "True" else f"its Ready condition is {condition}"

    await run.within(DEADLINE_SECONDS, rule, f"you report that {own_node(run)} is Ready", problem)


def renew_time(run: Run) -> str:
    """The renewTime of the node's Lease, or ""."""
    lease = run.get(LEASES, f"kube-node-lease/{own_node(run)}") or {}
    return str(lease.get("spec", {}).get("renewTime", ""))


async def expect_heartbeat(run: Run, rule: str) -> None:
    """Waits for the next renewal of the Lease."""
    last = renew_time(run)
    expected = f"you renew the Lease {own_node(run)}"
    await run.within(DEADLINE_SECONDS, rule, expected, lambda: "it has not changed" if renew_time(run) == last else "")


@contextmanager
def checking_heartbeats(run: Run) -> Iterator[None]:
    """Checks the Lease every second. After each start, the kubelet has time for its first heartbeat."""

    async def check() -> None:
        while True:
            await run.wait(1)
            if run.now > run.state.get(UP_SINCE, run.now) + LEASE_AGE_SECONDS_MAX and (problem := lease_problem(run)):
                is_stopping = any("deletionTimestamp" in pod["metadata"] for pod in run.objects(PODS))
                run.fail(RuleViolationError("heartbeat-blocked" if is_stopping else "no-heartbeat", problem))

    task = asyncio.create_task(check())
    try:
        yield
    finally:
        task.cancel()


def lease_problem(run: Run) -> str:
    """Describes the Lease if it is not fresh."""
    if not renew_time(run):
        return f"The Lease of {own_node(run)} has no renewTime."
    if abs(age := seconds_since(run, renew_time(run))) <= LEASE_AGE_SECONDS_MAX:
        return ""
    when = f"{abs(age):.1f} s {'old' if age > 0 else 'in the future'}"
    return f"The renewTime of the Lease {own_node(run)} is {when}. The limit is {LEASE_AGE_SECONDS_MAX} s."
