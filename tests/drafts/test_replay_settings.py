"""What a draft asks of a real cluster."""

import pytest

from kubesim.drafts.setup import Setup


@pytest.mark.parametrize(
    ("kind", "name", "expected"),
    [
        ("Namespace", "shop", ['  replay: {namespaces: ["shop"]}']),
        ("Namespace", "default", []),
        ("PersistentVolumeClaim", "data", ["  replay: {hostPathStorage: true}"]),
        ("CronJob", "report", ["  replay: {clockPeriod: 60s}"]),
    ],
)
def test_a_draft_has_the_replay_settings_of_its_objects(kind, name, expected):
    setup = Setup([{"kind": kind, "metadata": {"name": name}}], [], (), [])
    assert setup.replay_settings().splitlines()[1:] == expected
