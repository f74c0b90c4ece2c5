"""The events of an object, read through the control endpoint."""

from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import PREFIX, Control

ADMIN = User("kubernetes-admin", (MASTERS,))


async def test_the_events_of_one_object_come_in_order(cluster: SimCluster) -> None:
    control = Control(cluster)
    await cluster.kubectl.run("run one --image=nginx")
    await cluster.kubectl.run("run other --image=nginx")
    await cluster.run_for(10)

    async def events(**about: str) -> list[str]:
        answer = await control.handle(ADMIN, "POST", f"{PREFIX}events", about)
        return [event["reason"] for event in answer["events"]]

    assert await events(kind="Pod", namespace="default", name="one") == [
        "Scheduled", "Pulling", "Pulled", "Created", "Started",
    ]  # fmt: skip
    assert "RegisteredNode" in await events(kind="Node", namespace="", name="node-1")
    assert await events(kind="Pod", name="absent") == []
