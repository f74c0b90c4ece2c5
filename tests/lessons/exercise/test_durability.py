"""The durability check: the goals must also hold in a copy of the cluster whose Pods were replaced."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml

from kubesim.cluster import SimCluster
from kubesim.lessons.exercise import exercises, load_exercise
from kubesim.lessons.exercise.cluster_copy import ClusterSnapshot
from kubesim.lessons.exercise.trial import Attempt, attempt_at

WEB = "kubectl create deployment web --image=nginx"
WRITE_BY_HAND = "kubectl exec deployment/web -- touch /tmp/note"
WRITE_AT_START = (
    "kubectl patch deployment web -p 'spec: {template: {spec: {containers: [{name: nginx, "
    "lifecycle: {postStart: {exec: {command: [touch, /tmp/note]}}}}]}}}'"
)
HAS_NOTE = {"command": {"run": "kubectl exec deployment/web -- cat /tmp/note"}}
IS_AVAILABLE = {"now": {"get": "deployment/web", "where": {"status.availableReplicas": 1}}}


@asynccontextmanager
async def repaired(
    directory: Path, goals: list[dict[str, Any]], *commands: str, **fields: object
) -> AsyncIterator[Attempt]:
    """An exercise on an empty node, shortly after the student ran `commands`."""
    spec = {
        "title": "A test",
        "question": "A test",
        "cluster": {"nodes": 1},
        "until": "1s",
        "expect": [{"say": f"Goal {number}", **goal} for number, goal in enumerate(goals)],
        "hints": ["None"],
        "solution": "get pods",
        "because": "None",
        **fields,
    }
    file = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Exercise", "metadata": {"name": "test"}, "spec": spec}
    (directory / "exercise.yaml").write_text(yaml.safe_dump(file))
    async with attempt_at(load_exercise(directory / "exercise.yaml"), None, {}) as attempt:
        assert await attempt.type(commands) == []
        await attempt.cluster.run_for(20)
        yield attempt


@pytest.fixture
def copies(monkeypatch: pytest.MonkeyPatch) -> list[ClusterSnapshot]:
    """The snapshots from which a copy was booted."""
    booted: list[ClusterSnapshot] = []
    boot = ClusterSnapshot.boot_with_new_pods

    async def boot_and_count(snapshot: ClusterSnapshot) -> SimCluster:
        booted.append(snapshot)
        return await boot(snapshot)

    monkeypatch.setattr(ClusterSnapshot, "boot_with_new_pods", boot_and_count)
    return booted


async def test_a_change_inside_a_container_does_not_count(tmp_path: Path, copies: list[ClusterSnapshot]) -> None:
    """The check does not change the cluster, and runs again only after a user's change."""
    async with repaired(tmp_path, [IS_AVAILABLE, HAS_NOTE], WEB, WRITE_BY_HAND, checkDurability=True) as attempt:
        cluster = attempt.cluster
        before = (cluster.sim.clock.now_ns(), cluster.etcd.store.current_kvs())
        [missed] = await attempt.missed()
        assert (missed.say, missed.temporary) == ("Goal 1", True)
        assert "not in a copy in which the Pods that have a controller were replaced and 6 minutes" in missed.seen
        assert (cluster.sim.clock.now_ns(), cluster.etcd.store.current_kvs()) == before

        await cluster.run_for(60)
        assert (await attempt.missed(), len(copies)) == ([missed], 1)

        await attempt.type([WRITE_AT_START])
        await cluster.run_for(60)
        assert (await attempt.missed(), len(copies)) == ([], 2)


@pytest.mark.parametrize(
    ("goal", "fields"), [(HAS_NOTE, {}), ({**HAS_NOTE, "checkDurability": False}, {"checkDurability": True})]
)
async def test_it_is_off_by_default_and_a_goal_can_opt_out(
    tmp_path: Path, copies: list[ClusterSnapshot], goal: dict[str, Any], fields: dict[str, bool]
) -> None:
    async with repaired(tmp_path, [goal], WEB, WRITE_BY_HAND, **fields) as attempt:
        assert (await attempt.missed(), copies) == ([], [])


async def test_a_goal_must_hold_at_every_moment(tmp_path: Path) -> None:
    """A container that exits every 200 seconds would pass almost every single check."""
    command = "kubectl create deployment web --image=busybox -- sleep 200"
    async with repaired(tmp_path, [IS_AVAILABLE], command, checkDurability=True) as attempt:
        assert [each.temporary for each in await attempt.missed()] == [True]
        assert not await attempt.was_solved()


async def test_history_and_stored_data_still_count(tmp_path: Path, copies: list[ClusterSnapshot]) -> None:
    mount = (
        "kubectl patch deployment web -p 'spec: {template: {spec: {volumes: [{name: d, hostPath: {path: /data}}], "
        "containers: [{name: nginx, volumeMounts: [{name: d, mountPath: /tmp}]}]}}}'"
    )
    goals: list[dict[str, Any]] = [
        HAS_NOTE,
        {"eventually": {"get": "pod/gone"}},
        {"never": {"get": "pod/intruder"}},
        {"file": {"path": "answer.txt", "contains": "42"}},
        {"now": {"get": "events", "where": {"reason": "Completed"}}},
        {"now": {"get": "pod/bare", "where": {"status.phase": "Running"}}},
        {"command": {"run": "kubectl logs job/once", "prints": "finished"}},
    ]
    others = (
        "kubectl create job once --image=busybox -- echo finished; echo 42 > answer.txt; "
        "kubectl run bare --image=nginx --restart=Never; kubectl run gone --image=nginx"
    )
    commands = (f"{WEB}; {mount}; {others}", f"kubectl delete pod gone; {WRITE_BY_HAND}")
    async with repaired(tmp_path, goals, *commands, checkDurability=True) as attempt:
        assert (await attempt.missed(), len(copies)) == ([], 1)


async def test_a_stopped_kubelet_stays_stopped_in_the_copy(tmp_path: Path) -> None:
    stop = "kubesim ssh node-1 systemctl stop kubelet"
    async with repaired(tmp_path, [IS_AVAILABLE], WEB, stop, checkDurability=True) as attempt:
        assert [each.temporary for each in await attempt.missed()] == [True]


def test_every_exercise_of_the_library_has_the_check() -> None:
    """The check is off by default, so each new exercise in the library must enable it."""
    assert [name for name, path in exercises().items() if "\n  checkDurability: true" not in path.read_text()] == []


async def test_the_check_ends_if_the_api_server_is_stopped(tmp_path: Path) -> None:
    async with repaired(tmp_path, [IS_AVAILABLE], WEB, checkDurability=True) as attempt:
        attempt.cluster.faults.crash("control-plane")
        [missed] = await attempt.missed()
        assert missed.seen == "cannot be confirmed while the API server is unavailable"
