"""Tests the unmodified operator in kopf_sites.py in virtual time, under all kinds of faults."""

from pathlib import Path

from kubesim.testing import crd, eventually, kopf_operator, simulate

HERE = Path(__file__).parent
Site = crd(HERE / "sites-crd.yaml")


@simulate(operator=kopf_operator(HERE / "kopf_sites.py"), explore="all", seconds=5)
async def test_a_site_knows_how_long_its_text_is(cluster):
    """The status is correct despite crashes between writes, stale caches, conflicts and lost responses."""
    await cluster.apply(Site.object("blog", text="hello"))
    await eventually(lambda c: c.count(Site, characters=5) == 1, within=60)
    await cluster.apply(Site.object("blog", text="hello, world"))
    await eventually(lambda c: c.count(Site, characters=12) == 1, within=60)
