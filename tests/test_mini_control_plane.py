"""examples/mini_control_plane.py does what the full controllers do after a node failure."""

import asyncio
from collections import Counter

from examples.mini_control_plane import (
    active_pods,
    create_cluster,
    create_web,
    is_ready,
    main,
    node_name,
    run_control_plane,
)
from kubesim.api.resources import NODES
from kubesim.sim import run


async def running_pods_by_node(cluster):
    pods = await active_pods(cluster.client)
    return Counter(node_name(pod) for pod in pods if pod.object["status"]["phase"] == "Running")


def test_pods_of_a_failed_node_are_replaced_after_the_grace_period_and_the_toleration():
    async def story():
        async with create_cluster() as cluster:
            control_plane = asyncio.create_task(run_control_plane(cluster.client))
            await create_web(cluster)
            await cluster.run_for(60)
            cluster.faults.crash("node-2")
            await cluster.run_for(35)
            assert is_ready(cluster.get(NODES, "node-2"))
            await cluster.run_for(295)
            assert not is_ready(cluster.get(NODES, "node-2"))
            assert await running_pods_by_node(cluster) == {"node-1": 2, "node-2": 2, "node-3": 2}
            await cluster.run_for(40)
            assert await running_pods_by_node(cluster) == {"node-1": 3, "node-3": 3}
            await cluster.kubectl("scale replicaset web --replicas=2")
            await cluster.run_for(5)
            assert (await running_pods_by_node(cluster)).total() == 2
            control_plane.cancel()

    run(story)


def test_the_example_prints_the_replacements(capsys):
    run(main)
    printed = capsys.readouterr().out
    assert (printed.count("Running"), printed.count("Terminating")) == (6, 2)
