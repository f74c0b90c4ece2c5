import pytest

from kubesim.api import json_codec
from kubesim.cluster import SimCluster
from kubesim.serve.bridge.publisher import Outbox, Publisher
from kubesim.serve.bridge.topics import Topics

POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"containers": [{"name": "web", "image": "nginx"}]},
}


def publishing(cluster: SimCluster) -> tuple[Publisher, Outbox]:
    outbox = Outbox()
    publisher = Publisher(cluster, Topics("", "lesson"), outbox)
    publisher.start()
    return publisher, outbox


def states(outbox: Outbox) -> dict[str, dict[str, object]]:
    taken = [message for message in outbox.take(1000) if message.retain]
    return {message.topic: json_codec.loads(message.payload or b"{}") for message in taken}


@pytest.mark.cluster(nodes=1)
async def test_every_node_pod_and_component_has_a_retained_topic(cluster: SimCluster) -> None:
    _, outbox = publishing(cluster)
    await cluster.apply(POD)
    await cluster.run_for(5)
    found = states(outbox)
    node, pod = found["kubesim/lesson/nodes/node-1/status"], found["kubesim/lesson/pods/default/web/status"]
    assert (node["schema"], node["ready"]) == (1, "True")
    assert (pod["phase"], pod["ready"], pod["node"]) == ("Running", True, "node-1")
    assert found["kubesim/lesson/components/kubelet.node-1/status"]["state"] == "running"
    assert found["kubesim/lesson/clock"]["date"] == "2024-01-13T09:00:10Z"


@pytest.mark.cluster(nodes=1)
async def test_without_the_trace_every_message_is_a_state(cluster: SimCluster) -> None:
    outbox = Outbox()
    Publisher(cluster, Topics("", "lesson"), outbox, has_trace=False).start()
    await cluster.apply(POD)
    cluster.faults.crash("node-1")
    await cluster.run_for(5)
    assert {message.retain for message in outbox.take(1000)} == {True}


@pytest.mark.cluster(nodes=1)
async def test_the_topic_of_a_deleted_object_is_cleared_with_an_empty_message(cluster: SimCluster) -> None:
    publisher, outbox = publishing(cluster)
    await cluster.apply(POD)
    await cluster.run_for(5)
    await cluster.kubectl.run("delete pod web")
    await cluster.run_for(35)
    await cluster.remove_node("node-1")
    publisher.tick()
    cleared = {message.topic for message in outbox.take(1000) if message.retain and not message.payload}
    assert cleared >= {"kubesim/lesson/pods/default/web/status", "kubesim/lesson/components/kubelet.node-1/status"}


@pytest.mark.cluster(nodes=1)
async def test_a_fault_publishes_a_trace_record_and_the_new_component_state(cluster: SimCluster) -> None:
    _, outbox = publishing(cluster)
    outbox.take(1000)
    cluster.faults.crash("node-1")
    await cluster.run_for(1)
    messages = outbox.take(1000)
    lines = [
        json_codec.loads(message.payload) for message in messages if message.topic == "kubesim/lesson/trace/record"
    ]
    faults = [line for line in lines if line["record"]["event"] == "fault"]
    assert [(line["serial"], line["t"], line["record"]["verb"]) for line in faults] == [
        (faults[0]["serial"], 0.0, "crash")
    ]
    down = [message for message in messages if message.topic.startswith("kubesim/lesson/components/kubelet.node-1")]
    assert json_codec.loads(down[0].payload)["state"] == "crashed"


async def test_rules_and_decisions_of_a_recording_get_no_topic(cluster: SimCluster) -> None:
    publisher, outbox = publishing(cluster)
    outbox.take(10_000)
    for line in (
        b'{"t":0.5,"rule":{"id":"a.b"}}\n',
        b'{"t":0.5,"decision":{"n":1}}\n',
        b'{"t":1.0,"appendix":[]}\n',
        b'{"t":1.0,"end":true}\n',
    ):
        publisher.write(line)
    assert [message.topic.rpartition("/")[2] for message in outbox.take(10)] == ["end"]
