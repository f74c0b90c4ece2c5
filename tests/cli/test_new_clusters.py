"""The defaults of a new cluster from `kubesim start`."""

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
def test_a_new_cluster_has_the_storage_addons(tmp_path: Path, changes: dict[str, Any], addons: tuple[str, ...]) -> None:
    """As in minikube and kind, PVCs are provisioned by default. A scenario lists its addons itself."""
    profile = Profile(tmp_path, "new")
    assert chosen_settings(profile, {"nodes": None, "without": None, **changes}).addons == addons


def test_an_existing_cluster_keeps_its_settings(tmp_path: Path) -> None:
    """A later version must not add new defaults to a stored cluster."""
    profile = Profile(tmp_path, "old")
    profile.save(Settings())
    settings = chosen_settings(profile, {"nodes": None, "without": None})
    assert (settings.addons, settings.strict_images) == ((), False)


def test_strict_images_is_the_default_for_a_new_cluster_without_a_scenario(tmp_path: Path) -> None:
    new, lesson = (Profile(tmp_path, name) for name in ("new", "lesson"))
    assert chosen_settings(new, {"nodes": None, "without": None}).strict_images
    described = {"nodes": None, "without": None, "scenario": "/lesson", "names": ("node-1",)}
    assert not chosen_settings(lesson, described).strict_images
