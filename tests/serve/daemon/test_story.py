"""The narration of a run is still available after the cluster is stopped and started again."""

from pathlib import Path

from kubesim.api import json_codec
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.story import LINES_MAX, earlier_story, save_story
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import SimLoop


async def test_the_narration_of_a_run_is_saved_with_its_faults(cluster: SimCluster, tmp_path: Path) -> None:
    """The lines have dates, because each run counts its seconds from zero."""
    profile = Profile(tmp_path)
    profile.make_folder()
    assert earlier_story(profile) == []
    await cluster.kubectl.run("create deployment web --image=nginx")
    cluster.faults.crash("node-2")
    await cluster.run_for(10)
    loop = cluster.sim.loop
    assert isinstance(loop, SimLoop)
    loop.pace(1.0)  # As a served cluster; it tells the story in a thread.
    try:
        await save_story(profile, cluster)
        told = earlier_story(profile)
        profile.story_file.write_bytes(json_codec.dumps(told[:1] * LINES_MAX))
        await save_story(profile, cluster)
    finally:
        await loop.shutdown_default_executor()
        loop.virtual()
    assert (told[0]["text"], told[0]["actor"]) == ("Deployment web is created with 1 replica", "kubectl")
    assert "crash node-2" in [line["text"] for line in told]
    assert told[0]["date"] == f"{cluster.sim.clock.timestamp()[:17]}10.000Z"
    assert earlier_story(profile) == told[:1] * (LINES_MAX - len(told)) + told


def test_a_damaged_narration_file_is_ignored(tmp_path: Path) -> None:
    profile = Profile(tmp_path)
    profile.make_folder()
    for content in (b"{", b"7", b'[{"text": 1}]'):
        profile.story_file.write_bytes(content)
        assert earlier_story(profile) == []
