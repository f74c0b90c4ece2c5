"""The live narration of a running cluster."""

import re
from typing import Any

import pytest

from kubesim.api.errors import BadRequestError
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control

ADMIN = User("kubernetes-admin", (MASTERS,))


async def ask(control: Control, **body: Any) -> dict[str, Any]:
    return await control.handle(ADMIN, "POST", f"{PREFIX}watch", body)


async def test_each_line_is_returned_once_and_upcoming_deadlines_are_narrated(cluster: SimCluster) -> None:
    control = Control(cluster)
    begin = await ask(control)
    assert begin == {"lines": [], "next": 0, "missed": 0}
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    first = await ask(control, after=0)
    assert [line["actor"] for line in first["lines"]][:4] == [
        "kubectl", "deployment-controller", "replicaset-controller", "scheduler",
    ]  # fmt: skip
    assert first["next"] == len(first["lines"])
    assert (await ask(control, after=first["next"]))["lines"] == []
    cluster.faults.crash("node-2")
    await cluster.run_for(80)
    told = [line["text"] for line in (await ask(control, after=first["next"]))["lines"]]
    assert told[0] == "crash node-2"
    assert told[1].startswith("has stopped sending heartbeats; the last one was at 09:00:")
    assert told[2] == "in 40 s node-2 is marked Ready=Unknown if no heartbeat arrives"
    assert any(re.fullmatch("in 300 s Pod web-.* is evicted if the taint remains", text) for text in told)


@pytest.mark.parametrize("component", ["controller-manager", "apiserver"])
async def test_no_deadline_is_narrated_while_no_controller_can_act_on_it(cluster: SimCluster, component: str) -> None:
    control = Control(cluster)
    await ask(control)

    async def texts_after_crash(node: str) -> str:
        after = (await ask(control, after=0))["next"]
        cluster.faults.crash(node)
        await cluster.run_for(20)
        return "\n".join(line["text"] for line in (await ask(control, after=after))["lines"])

    await cluster.faults.stop(component)
    texts = await texts_after_crash("node-2")
    assert "has stopped sending heartbeats" in texts
    assert "Ready=Unknown if" not in texts
    cluster.faults.restart(component)
    await cluster.run_for(90)
    assert "node-3 is marked Ready=Unknown if" in await texts_after_crash("node-3")


async def test_higher_levels_of_detail_return_more_lines(cluster: SimCluster) -> None:
    control = Control(cluster)
    for how_much in ("story", "components", "everything"):
        await ask(control, tell=how_much)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    counts = [len((await ask(control, tell=each, after=0))["lines"]) for each in ("story", "components", "everything")]
    assert counts == sorted(set(counts))


@pytest.mark.parametrize(
    ("body", "words"),
    [({"tell": "lies"}, 'unknown level of detail "lies"'), ({"after": -1}, "after must be a line number")],
)
async def test_an_invalid_level_of_detail_or_line_number_is_rejected(
    cluster: SimCluster, body: dict[str, Any], words: str
) -> None:
    with pytest.raises(BadRequestError, match=words):
        await ask(Control(cluster), **body)
