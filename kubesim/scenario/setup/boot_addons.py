"""Enables the addons of a scenario or a test before its time begins."""

from collections.abc import Sequence

from kubesim.cluster import SimCluster

ADDONS_SECONDS = 30


async def boot_addons(cluster: SimCluster, names: Sequence[str]) -> None:
    """Enables addons in a booted cluster, and lets them start. Raises BadRequestError for an unknown name."""
    if not names:
        return
    from kubesim.addons import Addons  # Most clusters have none.

    addons = Addons(cluster)
    for name in names:
        await addons.enable(name)
    await cluster.run_for(ADDONS_SECONDS)
