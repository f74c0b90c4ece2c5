"""A restart of a served cluster keeps the doubts about its containers."""

from pathlib import Path

import msgspec

from kubesim.serve.checkpoint.state import Checkpoint, encode
from kubesim.sim import run
from tests.flags.test_manifests import served


def test_a_restart_keeps_the_doubts_of_exited_containers(tmp_path: Path) -> None:
    async def before():
        async with served(tmp_path) as (cluster, save):
            await cluster.kubectl.run("create job report --image=perl:5.40 -- perl -e die")
            await cluster.run_for(60)
            (pod,) = cluster.pods(owner="job/report")
            return save(), pod.uid, cluster.sim.trace.doubts.of_pod(pod.uid)

    (etcd, checkpoint), uid, doubts = run(before)

    async def after():
        stored = msgspec.msgpack.decode(encode(checkpoint), type=Checkpoint)
        async with served(tmp_path, (etcd, stored)) as (cluster, _):
            return cluster.sim.trace.doubts.of_pod(uid)

    assert [doubt.container for doubt in doubts] == ["report"]
    assert run(after) == doubts
