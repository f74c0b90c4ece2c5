"""The feed of changes and narration for the pages of the dashboard."""

import asyncio
import re
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.etcd.balancer import Balancer
from kubesim.presentation.picture.overview import Picture
from kubesim.serve.dashboard import feed as dashboard_feed
from kubesim.serve.dashboard import feed_buffer
from kubesim.serve.dashboard.feed import Feed
from kubesim.serve.dashboard.feed_buffer import FeedPosition


def objects_of(rows: list[dict[str, Any]]) -> dict[str, dict[str, Any]]:
    """The Deployments and Pods that a page puts together from its rows, by name."""
    found: dict[str, dict[str, Any]] = {}
    for row in rows:
        if row["kind"] in ("Deployment", "Pod") and not row.get("namespace", "").startswith("kube-"):
            if row["verb"] == "DELETED":
                del found[row["name"]]
            else:
                found[row["name"]] = merged(found.get(row["name"], {}), row["patch"])
    return found


def merged(old: Any, patch: dict[str, Any]) -> dict[str, Any]:
    result = dict(old) if isinstance(old, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), value) if isinstance(value, dict) else value
    return result


async def test_a_page_receives_each_change_and_each_line_once(cluster: SimCluster) -> None:
    woken: list[None] = []
    feed = Feed(cluster, lambda: woken.append(None))
    await feed.remember()
    begin = feed.everything()
    place = FeedPosition.of(begin["place"])
    assert place is not None
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.run_for(20)
    found = feed.after(place)
    assert found is not None
    next_, news = found
    assert woken
    assert [line["actor"] for line in news["lines"]][:3] == [
        "kubectl",
        "deployment-controller",
        "replicaset-controller",
    ]
    shown = objects_of(begin["changes"] + news["changes"])
    assert shown["web"]["status"]["readyReplicas"] == 2
    assert len(shown) == 3
    assert feed.after(next_) == (next_, {"lines": [], "changes": [], "details": []})
    assert feed.after(place) == found
    feed.stop()


async def test_dropped_changes_are_merged_into_the_initial_state(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(feed_buffer, "CHANGES_MAX", 10)
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    place = FeedPosition.of(feed.everything()["place"])
    assert place is not None
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    await cluster.kubectl.run("scale deployment/web --replicas=1")
    await cluster.run_for(60)
    assert feed.after(place) is None
    again = feed.everything()
    assert len([row for row in again["changes"] if not row.get("initial")]) == 10
    shown = objects_of(again["changes"])
    assert sorted(obj["kind"] for obj in shown.values()) == ["Deployment", "Pod"]
    assert shown["web"]["status"]["readyReplicas"] == 1
    picture = Picture(again["shown"], again["changes"] + again["lines"])
    assert (len(picture.nodes), len(picture.pods), picture.whole.ready) == (3, 1, 1)
    feed.stop()


async def test_the_feed_stops_when_no_page_reads_it(cluster: SimCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    feed.everything()
    later = dashboard_feed.wall_seconds() + dashboard_feed.FORGOTTEN_SECONDS + 1
    monkeypatch.setattr(dashboard_feed, "wall_seconds", lambda: later)
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(20)
    assert feed.is_stopped
    changes = feed._rows.buffer.changes.end
    await cluster.kubectl.run("delete deployment web")
    await cluster.run_for(60)
    assert feed._rows.buffer.changes.end == changes
    feed.stop()  # The cluster ends later.


@pytest.mark.parametrize("text", ["", "1", "1-", "1-2-3-4", "-1-2", "x-y", "१-२", "1-" + "9" * 20])
def test_an_invalid_feed_position_is_rejected(text: str) -> None:
    assert FeedPosition.of(text) is None


async def test_a_page_that_reads_before_the_loop_is_idle_still_gets_the_triggers(cluster: SimCluster) -> None:
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    await cluster.kubectl.run("create deployment web --image=nginx")
    for _ in range(200):
        feed.everything()
        await asyncio.sleep(0)
    await cluster.run_for(1)
    assert re.search(r"'trigger': 'ReplicaSet web-\w+ was created'", str(feed.everything()["details"]))
    feed.stop()


@pytest.mark.cluster(etcd_members=3)
async def test_unwatched_kinds_arrive_in_order_and_without_secret_values(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create secret generic mine --from-literal=password=hunter2")
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    await cluster.kubectl.run("""patch secret mine -p '{"stringData": {"password": "hunter3"}}'""")
    await cluster.kubectl.run("create configmap mine")
    assert isinstance(cluster.etcd, Balancer)
    snapshot = cluster.etcd.cluster.take_snapshot()
    await cluster.kubectl.run("create role mine --verb=get --resource=pods")
    await cluster.kubectl.run("delete secret mine")

    def changes() -> list[str]:
        return [f"{row['verb']} {row['kind']}" for row in feed.everything()["changes"] if row["name"] == "mine"]

    await cluster.run_for(1)
    assert changes() == ["ADDED Secret", "MODIFIED Secret", "ADDED ConfigMap", "ADDED Role", "DELETED Secret"]
    await cluster.etcd.cluster.restore(snapshot)
    assert changes()[5:] == ["DELETED Role", "ADDED Secret"]
    assert not re.search("hunter|aHVudGVy", str(feed.everything()["changes"]))
    feed.stop()
