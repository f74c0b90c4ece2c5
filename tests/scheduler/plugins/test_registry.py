"""The registry of default plugins."""

from typing import Any

from kubesim.scheduler.framework.interface import FilterPlugin, PreFilterPlugin, PreScorePlugin, ScorePlugin
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS
from kubesim.scheduler.wide_columns import columns_of


def test_names_and_weights_match_upstream(world: Any) -> None:
    framework = world([]).framework
    assert [plugin.name for plugin in framework.plugins] == [row.name for row in DEFAULT_PLUGINS]
    assert {scorer.plugin.name: scorer.weight for scorer in framework.scores} == {
        "TaintToleration": 3, "NodeAffinity": 2, "NodeResourcesFit": 1, "NodeResourcesBalancedAllocation": 1,
        "DynamicResources": 2, "ImageLocality": 1, "VolumeBinding": 1,
        "PodTopologySpread": 2, "InterPodAffinity": 2,
    }  # fmt: skip


def test_every_filter_and_score_plugin_supports_the_fast_path(world: Any) -> None:
    """A single plugin without it would force every Pod onto the normal path."""
    deciding = (FilterPlugin, ScorePlugin, PreFilterPlugin, PreScorePlugin)
    plugins = [plugin for plugin in world([]).framework.plugins if isinstance(plugin, deciding)]
    assert all(plugin.node_local or columns_of(plugin) for plugin in plugins)
