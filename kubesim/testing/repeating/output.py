"""A pytest plugin that prints the progress of real runs, and keeps a closed pipe or terminal from aborting a hook."""

import sys
from collections.abc import Callable
from functools import wraps

import pytest

from kubesim.private_names.pytest import uncaptured
from kubesim.system.interrupts import ignoring_closed_output


class Output:
    """Once the standard output is closed, the progress goes to standard error, and no further test starts."""

    def __init__(self, config: pytest.Config) -> None:
        self.is_closed = False
        self._config = config

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionstart(self, session: pytest.Session) -> None:
        """Guards all that pytest's reporter writes. Ctrl-C also ends the `tee` or `less` that reads it."""
        if not self._config.pluginmanager.has_plugin("terminalreporter"):
            return
        writer = self._config.get_terminal_writer()
        patch = pytest.MonkeyPatch()
        self._config.add_cleanup(patch.undo)
        for name in ("write", "flush"):
            patch.setattr(writer, name, self._guarded(getattr(writer, name), session))
        self._config.add_cleanup(writer.flush)

    def print(self, line: str) -> None:
        """Prints a line now, also while a test's output is captured."""
        reporter = self._config.pluginmanager.get_plugin("terminalreporter")
        if reporter is None:
            return
        with uncaptured(self._config):
            reporter.ensure_newline()
            if self._config.get_terminal_writer().width_of_current_line:  # With -q, after the results so far.
                reporter.line("")
            reporter.line(line)
            reporter.flush()
            if self.is_closed:
                self.print_error(line)

    def print_error(self, line: str) -> None:
        """Prints a line to standard error, if that is still open."""
        with ignoring_closed_output():
            sys.stderr.write(f"{line}\n")
            sys.stderr.flush()

    def _guarded(self, method: Callable[..., None], session: pytest.Session) -> Callable[..., None]:
        @wraps(method)
        def guarded(*arguments: object, **named: object) -> None:
            with ignoring_closed_output():
                try:
                    method(*arguments, **named)
                except OSError:
                    self.is_closed = True
                    session.shouldstop = session.shouldstop or "the output is closed"
                    raise

        return guarded
