"""The `kubesim_server` fixture: unmodified programs can use the cluster of a test."""

import asyncio
import sys

import pytest

from kubesim.api.resources import CONFIG_MAPS, NODES
from kubesim.testing.operators.external_server import Server

CLIENT = """
import os, kubernetes
kubernetes.config.load_kube_config(os.environ["KUBECONFIG"])
core = kubernetes.client.CoreV1Api()
core.create_namespaced_config_map("default", {"metadata": {"name": "made-outside"}})
print(len(core.list_node().items))
"""


async def printed(server: Server, *command: str) -> str:
    """What a program prints."""
    program = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE, env=server.environment)
    output, _ = await program.communicate()
    return output.decode()


def test_a_program_in_a_separate_process_reaches_the_cluster(kubesim_server: Server) -> None:
    assert asyncio.run(printed(kubesim_server, sys.executable, "-c", CLIENT)) == "3\n"

    async def found() -> bool:
        await kubesim_server.cluster.run_until(
            lambda: kubesim_server.cluster.get(CONFIG_MAPS, "default/made-outside") is not None
        )
        return True

    assert kubesim_server.run(found())


@pytest.mark.cluster(nodes=1, speed=1000)
def test_time_advances_automatically(kubesim_server: Server) -> None:
    kubesim_server.run(kubesim_server.cluster.run_for(60))
    nodes = kubesim_server.run(kubesim_server.cluster.client.list(NODES)).items
    assert [node.name for node in nodes] == ["node-1"]
    assert kubesim_server.cluster.sim.clock.now() >= 70, "ten seconds to boot, and the minute"
