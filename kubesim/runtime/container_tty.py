"""The TTY of a container with `tty: true`, for a client that is attached to a program that reads no input.

Upstream: the kernel's line discipline; see ECHO, ISIG and ONLCR in termios(3).
"""

import re
from collections.abc import Callable

from kubesim.api.session import CLOSE, STDIN, STDOUT, Frame, Pipe, Session
from kubesim.containers.terminal import INTERRUPT, LineEditor


class ContainerTty(Session):
    """The container's end of a client's session. It echoes input, and calls `interrupt` for Ctrl-C."""

    def __init__(self, client: Session, interrupt: Callable[[], object], *, stdin: bool, tty: bool) -> None:
        super().__init__(Pipe(), client.outgoing)
        self._interrupt = interrupt
        self._stdin = stdin
        self._may_detach = stdin and tty  # To detach, kubectl closes the input of its terminal.
        self._editor = LineEditor(lambda text: client.send(STDOUT, text.encode()))
        client.incoming.listen(self._receive)

    def send(self, channel: int, data: bytes) -> None:  # noqa: ARG002 - a TTY has only one output stream
        """Sends output, with a carriage return before each newline."""
        super().send(STDOUT, re.sub(rb"\r?\n", b"\r\n", data))

    def _receive(self, frame: Frame | None) -> None:
        if frame is None or (self._may_detach and frame == Frame(CLOSE, bytes((STDIN,)))):
            self.incoming.close()
        elif self._stdin and frame.channel == STDIN and INTERRUPT in self._editor.type(frame.data):
            self._interrupt()
