"""Gives each running program its own default configuration of the official clients, as in a separate process."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

OFFICIAL_CLIENTS = ("kubernetes", "kubernetes_asyncio")


class ClientDefaults:
    """One program's defaults. It sees neither those of other replicas nor that of the test's real cluster."""

    def __init__(self) -> None:
        self._own: dict[str, object] = {}
        self._is_installed = False
        self._loaded_outside = [name for name, each in configurations().items() if each._default is not None]

    def inherit(self) -> None:
        """Loads the simulated cluster's configuration for each client that had one before the program started."""
        for name in self._loaded_outside:
            sys.modules[name].config.load_incluster_config()

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Installs the program's defaults for one turn of its threads."""
        if self._is_installed:  # A new thread takes its first turn inside that of the thread that starts it.
            yield
            return
        self._is_installed = True
        outer = {name: each._default for name, each in configurations().items()}
        for name, each in configurations().items():
            each._default = self._own.get(name)
        try:
            yield
        finally:
            self._is_installed = False
            for name, each in configurations().items():
                self._own[name] = each._default
                each._default = outer.get(name)


def configurations() -> dict[str, Any]:
    """The class `Configuration` of each client that has been imported."""
    modules = {name: sys.modules.get(f"{name}.client.configuration") for name in OFFICIAL_CLIENTS}
    return {
        name: module.Configuration for name, module in modules.items() if module and "Configuration" in vars(module)
    }
