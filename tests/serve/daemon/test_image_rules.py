"""Which image rules a served cluster gets from its profile and from its scenario."""

import pytest

from kubesim.serve.daemon.description import Description
from kubesim.serve.profiles.profile import Settings


@pytest.mark.parametrize(("is_new", "is_strict"), [(False, False), (False, True), (True, False)])
async def test_either_the_profile_or_the_scenario_selects_strict_images(is_new, is_strict, profile):
    settings = Settings(
        nodes=("node-1",), scenario="rolling-update", scenario_overrides=(f"cluster.strictImages={is_strict}",),
        strict_images=is_new, lifelike_images=is_new,
    )  # fmt: skip
    registries = Description(settings, profile).cluster(seed=1).registries
    assert registries.has("team/app:wrong-tag") != (is_new or is_strict)
