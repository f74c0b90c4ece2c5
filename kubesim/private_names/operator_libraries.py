"""The private names of the libraries that operators use, with which a program gets the state of a new process.

Nothing here imports one of these libraries.
"""

import asyncio
import sys
from operator import attrgetter
from typing import Any

from kubesim.private_names import needed_to, wanted_to

OFFICIAL_CLIENTS = ("kubernetes", "kubernetes_asyncio")
KOPF_FUNCTIONS = {
    "invoke_handler": "kopf._core.actions.execution:invoke_handler",
    "spawn_tasks": "kopf._core.reactor.running:spawn_tasks",
    "spawn": "kopf._cogs.aiokits.aiotasks:Scheduler.spawn",
}


def default_configurations() -> dict[str, object]:
    """The default configuration, or None, of each official client that has been imported."""
    defaults = {}
    for name, configuration in _configuration_classes().items():
        try:
            defaults[name] = configuration._default
        except AttributeError:  # This runs in each turn of a program, so the context is entered only for an error.
            with needed_to("keep a program from using the test's own kubeconfig", name):
                raise
    return defaults


def set_default_configurations(defaults: dict[str, object]) -> None:
    """Sets those objects. The public setter would store copies, which a program's later changes do not reach."""
    for name, configuration in _configuration_classes().items():
        configuration._default = defaults.get(name)


def _configuration_classes() -> dict[str, Any]:
    modules = {name: sys.modules.get(f"{name}.client.configuration") for name in OFFICIAL_CLIENTS}
    return {
        name: module.Configuration for name, module in modules.items() if module and "Configuration" in vars(module)
    }


def drop_cached_threads(loop: asyncio.AbstractEventLoop) -> None:
    """Drops the threads that kr8s and anyio cache, which a new process would not have."""
    if _has_loaded("kr8s", "api"):
        with wanted_to("restart a program with new connections", "kr8s"):
            sys.modules["kr8s._api"].Api._instances.clear()
            portal = sys.modules["kr8s._async_utils"].Portal
            if hasattr(portal, "_instance"):
                del portal._instance
    if _has_loaded("anyio.lowlevel", "RunVar"):
        with wanted_to("restart a program with new worker threads", "anyio"):
            sys.modules["anyio.lowlevel"]._run_vars.pop(loop, None)


def mark_closed(connector: Any) -> None:
    """Keeps an aiohttp connector from warning that it is still open. `close` would wait for a killed process."""
    connector._closed = True


def kopf_functions() -> dict[str, str]:
    """The entries of `KOPF_FUNCTIONS` that the imported version of kopf has."""
    found = {}
    if _has_loaded("kopf", "on"):
        for name, place in KOPF_FUNCTIONS.items():
            with wanted_to("report the failures of handlers", "kopf"):
                module, _, path = place.partition(":")
                attrgetter(path)(sys.modules[module])
                found[name] = place
    return found


def _has_loaded(module: str, public_name: str) -> bool:
    """A killed program can leave an import unfinished."""
    return hasattr(sys.modules.get(module), public_name)
