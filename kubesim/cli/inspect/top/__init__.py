"""`kubesim top`: a running cluster in the terminal."""

from kubesim.cli.inspect.top.command import top

__all__ = ["top"]
