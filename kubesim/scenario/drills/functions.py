"""Finds and runs the function of a level. Only this package is searched, so a course cannot supply code."""

import pkgutil
from collections.abc import Mapping
from importlib import import_module
from typing import TYPE_CHECKING

from kubesim.scenario import drills
from kubesim.sim import run
from kubesim.sim.chance import Chance

if TYPE_CHECKING:
    from kubesim.presentation.turns.turn import Turn
    from kubesim.scenario.drills.situation import LevelFunction


def level_functions() -> Mapping[str, LevelFunction]:
    """All functions, by names such as `replicaset_controller.count_pods`."""
    modules = {name: import_module(f"{drills.__name__}.{name}") for _, name, _ in pkgutil.iter_modules(drills.__path__)}
    return {
        f"{name}.{key}": function
        for name, module in modules.items()
        for key, function in getattr(module, "LEVELS", {}).items()
    }


def run_function(name: str, seed: int) -> Turn:
    """Runs one round. Raises UnfairError if the seed gives a situation that the figure does not decide."""
    function = level_functions()[name]
    return run(lambda: function(Chance(seed).stream(name.partition(".")[2]), seed))
