"""The outages that `kubesim top` shows, now and in its history."""

import pytest

from kubesim.cli.top.rows import rows
from kubesim.cli.top.story import Story
from kubesim.cluster import SimCluster
from kubesim.cluster.single_etcd import switch_single_etcd
from kubesim.presentation.picture import Picture
from kubesim.serve.dashboard.feed import FeedUpdates


@pytest.mark.parametrize("is_watching", [False, True])
async def test_each_of_several_simultaneous_faults_shows_its_own_result(is_watching):
    async with SimCluster(nodes=1) as cluster:
        feed = FeedUpdates(cluster, "")
        if is_watching:
            await feed.everything()
        await cluster.run_for(1)
        cluster.faults.crash("scheduler")
        cluster.faults.restart("scheduler")
        cluster.faults.crash("node-1")
        await cluster.run_for(1)
        story = Story(await feed.everything())
    found = [story.at(number).whole.off for number, line in enumerate(story.lines) if line.get("verb")]
    assert found == [["scheduler"], [], ["Node node-1"]]


async def test_the_only_member_of_etcd_is_reported_as_the_whole_component():
    async with SimCluster(nodes=0) as cluster:
        await cluster.run_for(1)
        switch_single_etcd(cluster, is_on=False)
        await cluster.run_for(1)
        assert Story(await FeedUpdates(cluster, "").everything()).now.whole.off == ["etcd"]


def test_the_components_on_a_stopped_control_plane_host_are_not_running():
    picture = Picture({"Cluster": {"type": "Whole", "off": ["control-plane"]}})
    stopped = [row.key for row in rows(picture, 0, "") if "not running" in row.text.plain]
    assert stopped == ["controller-manager", "scheduler"]
