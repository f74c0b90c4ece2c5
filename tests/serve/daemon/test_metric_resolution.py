"""The resolution of metrics-server in a profile."""

import msgspec
import pytest

from kubesim.cli.cluster.start import MINIKUBE_FLAGS
from kubesim.flags.table import METRIC_RESOLUTION
from kubesim.scenario import load_scenario
from kubesim.serve.daemon.description import Description
from kubesim.serve.profiles.profile import Profile, Settings
from tests.serve.daemon.service import serve
from tests.stored import unpack_state

WINDOW = "sleep 61; kubectl get nodes.metrics.k8s.io -o jsonpath={.items[0].window}"


async def window_of_new_addon(running):
    await running.ask("POST addons/metrics-server/enable")
    return await running.type(WINDOW)


def test_an_addon_that_is_enabled_later_has_the_profiles_resolution_and_a_saved_scenario_stores_it(profile, tmp_path):
    profile.save(
        Settings(nodes=("minikube",), default_flags=MINIKUBE_FLAGS, extra_config={"scheduler.leader-elect": "0"})
    )

    async def work(running):
        assert await window_of_new_addon(running) == "1m0s"
        return await running.ask("POST scenario")

    for name, text in serve(profile, work)["files"].items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    assert load_scenario(tmp_path / "scenario.yaml").scenario.spec.cluster.extra_config[METRIC_RESOLUTION] == "60s"


@pytest.mark.parametrize("release", ["0.6.0", "0.7.0"])
def test_a_stored_profile_of_the_minikube_environment_keeps_15_s(home, release):
    profile = Profile(home / "state", "minikube")
    unpack_state(f"{release}/minikube-state.tar.gz", profile.home, home)
    assert profile.settings().minikube_env
    assert serve(profile, window_of_new_addon) == "15s"


def test_a_later_start_with_the_flag_changes_an_enabled_addon(profile):
    profile.save(Settings(nodes=("minikube",), default_flags=MINIKUBE_FLAGS))
    serve(profile, window_of_new_addon)
    for flags, window in (({METRIC_RESOLUTION: "20s"}, "20s"), ({}, "1m0s")):
        profile.save(msgspec.structs.replace(profile.settings(), extra_config=flags))
        assert serve(profile, lambda running: running.type(WINDOW)) == window


def test_a_lesson_keeps_its_resolution_in_the_minikube_environment(profile):
    settings = Settings(scenario="autoscaler-new-case", default_flags=MINIKUBE_FLAGS)
    assert Description(settings, profile).flags.metrics_server.resolution == 15
