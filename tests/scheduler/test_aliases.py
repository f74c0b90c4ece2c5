"""Names that custom plugins may use, and that the scheduler's own code no longer does."""

from __future__ import annotations

import pytest

from kubesim.scheduler.framework.interface import Diagnosis
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.pod_info import PodInfo


@pytest.mark.parametrize(
    ("owner", "alias", "name"),
    [
        (PodInfo, "promised_node", "nominated_node_name"),
        (Diagnosis, "blame", "add_plugin_status"),
        (Framework, "run_filters", "run_filter_plugins"),
        (Framework, "run_filters_with_nominated", "run_filter_plugins_with_nominated_pods"),
        (Framework, "run_add_pod", "run_pre_filter_extension_add_pod"),
        (Framework, "run_remove_pod", "run_pre_filter_extension_remove_pod"),
        (Framework, "promised", "nominated_pods_for_node"),
        (Framework, "look_at_one_node", "filters_are_node_local"),
    ],
)
def test_a_custom_plugin_can_use_the_earlier_name(owner: type, alias: str, name: str) -> None:
    assert getattr(owner, alias) is getattr(owner, name)
