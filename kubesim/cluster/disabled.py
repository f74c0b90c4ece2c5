"""Checks the names in `SimCluster(without=...)`, so that a misspelt one does not leave its component running."""

from collections.abc import Sequence
from difflib import get_close_matches

from kubesim.apiserver.admission import DEFAULT_PLUGINS
from kubesim.controllers import ALLOCATING_CONTROLLERS
from kubesim.kubelet import NodeConfig

COMPONENTS = ("scheduler", "controller-manager", "kubelet", "proxy", "leader-election")
CONTROLLERS = tuple(controller.name for controller in ALLOCATING_CONTROLLERS)
ADMISSION_PLUGINS = tuple(name for plugin in DEFAULT_PLUGINS if (name := getattr(plugin, "name", "")))


def checked_names(without: Sequence[str], nodes: Sequence[NodeConfig]) -> tuple[str, ...]:
    """Returns the names as a tuple. Raises ValueError for one that cannot be disabled."""
    names = (without,) if isinstance(without, str) else tuple(without)
    known = (*COMPONENTS, *CONTROLLERS, *ADMISSION_PLUGINS, *(f"kubelet/{node.name}" for node in nodes))
    for name in names:
        if name in known:
            continue
        similar = [each for each in known if name and each.startswith(name)] or get_close_matches(name, known, n=1)
        choices = f"use {', '.join(COMPONENTS)}, kubelet/NODE, or the name of a controller or an admission plugin"
        advice = f'did you mean "{similar[0]}"?' if similar else choices
        raise ValueError(f'without: there is no component named "{name}"; {advice}')
    return names
