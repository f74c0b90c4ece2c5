"""Gives each running program its own default configuration of the official clients, as in a separate process."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from kubesim.private_names.operator_libraries import default_configurations, set_default_configurations


class ClientDefaults:
    """One program's defaults. It sees neither those of other replicas nor that of the test's real cluster."""

    def __init__(self) -> None:
        self._own: dict[str, object] = {}
        self._is_installed = False
        self._loaded_outside = [name for name, each in default_configurations().items() if each is not None]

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
        outer = default_configurations()
        set_default_configurations(self._own)
        try:
            yield
        finally:
            self._is_installed = False
            self._own |= default_configurations()
            set_default_configurations(outer)
