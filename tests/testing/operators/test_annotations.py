"""A user's test and operator can be annotated with names that are imported only for the type checker."""

import asyncio
from typing import TYPE_CHECKING

from kubesim.api.resources import CONFIG_MAPS
from kubesim.testing import simulate

if TYPE_CHECKING:
    from pathlib import Path

    from kubesim.client.client import Client
    from kubesim.cluster import SimCluster


async def watch_config_maps(client: Client) -> None:
    await client.list(CONFIG_MAPS)
    await asyncio.Event().wait()


@simulate(operator=watch_config_maps, runs=2)
async def test_a_simulated_test_gets_its_cluster_and_fixtures(cluster: SimCluster, tmp_path: Path) -> None:
    await cluster.kubectl(f"create configmap settings --from-literal=directory={tmp_path.name}")
    assert await cluster.kubectl("get configmap settings -o jsonpath={.data.directory}") == tmp_path.name
