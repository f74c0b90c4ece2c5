"""What a new cluster of `kubesim start` has from the beginning."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from kubesim.cli.start import chosen_settings
from kubesim.serve.profiles.profile import Profile, Settings

STORAGE = ("default-storageclass", "storage-provisioner")


@pytest.mark.parametrize(
    ("changes", "addons"),
    [
        ({}, STORAGE),
        ({"nodes": 1}, STORAGE),
        ({"behavior": "hollow"}, ()),
        ({"without": ("kubelet",)}, ()),
        ({"scenario": "/lesson", "names": ("node-1",), "addons": ("dns",)}, ("dns",)),
    ],
)
def test_a_new_cluster_makes_volumes(tmp_path: Path, changes: dict[str, Any], addons: tuple[str, ...]) -> None:
    """Teaches: as on minikube and kind a claim is served at once; a scenario says itself what there is."""
    profile = Profile(tmp_path, "new")
    assert chosen_settings(profile, {"nodes": None, "without": None, **changes}).addons == addons


def test_a_cluster_that_exists_stays_as_it_is(tmp_path: Path) -> None:
    """Teaches: no later version adds to a stored cluster what it did not have."""
    profile = Profile(tmp_path, "old")
    profile.save(Settings())
    settings = chosen_settings(profile, {"nodes": None, "without": None})
    assert (settings.addons, settings.strict_images) == ((), False)


def test_only_a_new_cluster_refuses_impossible_image_names(tmp_path: Path) -> None:
    """Teaches: `nginx:invalid-tag` fails as in life, unless a scenario describes the cluster."""
    new, lesson = (Profile(tmp_path, name) for name in ("new", "lesson"))
    assert chosen_settings(new, {"nodes": None, "without": None}).strict_images
    described = {"nodes": None, "without": None, "scenario": "/lesson", "names": ("node-1",)}
    assert not chosen_settings(lesson, described).strict_images
