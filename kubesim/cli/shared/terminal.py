"""Terminal output: colors on a terminal, and plain text elsewhere."""

from typing import NoReturn

from rich.console import Console


class Terminal(Console):
    """Rich's console, except that `main` handles a closed pipe."""

    def on_broken_pipe(self) -> NoReturn:
        """Re-raises the BrokenPipeError that is being handled."""
        raise
