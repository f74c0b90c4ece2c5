"""The student's shell in the workspace, with its network and its editor. All of them are simulated."""

import asyncio
from collections.abc import Callable, Mapping

from kubesim.api.errors import ConflictError
from kubesim.api.stored import Object
from kubesim.api.traffic import Addresses
from kubesim.cluster import SimCluster
from kubesim.containers.program import Dial, Lookup
from kubesim.containers.sockets import Sockets
from kubesim.kubectl import Kubectl
from kubesim.kubectl.shell import StudentShell
from kubesim.kubectl.shell.console import Main
from kubesim.kubectl.shell.help import ALL_SUGGESTIONS
from kubesim.proxy.outside import OUTSIDE
from kubesim.serve.workspace.notes import TerminalNotes
from kubesim.serve.workspace.pod_letters import PodLetters
from kubesim.sim import Network


class EditorSession:
    """Lets one command at a time, such as `kubectl edit`, wait for the page's editor."""

    def __init__(self, on_change: Callable[[Object | None], None]) -> None:
        self.file: Object | None = None  # The path and the original text of the open file.
        self._on_change = on_change
        self._result: asyncio.Future[str | None] | None = None

    async def edit(self, path: str, text: str) -> str | None:
        """Returns the new text, or None if it was not saved."""
        if self._result is not None:
            raise OSError("the editor has another file open")
        self._result = asyncio.get_running_loop().create_future()
        self.file = {"path": path, "text": text}
        self._on_change(self.file)
        try:
            return await self._result
        finally:
            self.file = self._result = None
            self._on_change(None)

    def close(self, text: str | None) -> None:
        """Passes the text to the waiting command. Raises ConflictError if there is none."""
        if self._result is None or self._result.done():
            raise ConflictError("no command is waiting for this file any more")
        self._result.set_result(text)


class StudentNetwork(Sockets):
    """The network for the student's curl: node ports and load balancers are reachable by address, without DNS."""

    def __init__(self, network: Network, notes: TerminalNotes) -> None:
        super().__init__(network, OUTSIDE)
        self._notes = notes

    async def perform(self, wanted: Dial | Lookup) -> None:
        """Performs a connection or a DNS lookup for curl, wget or nc."""
        if isinstance(wanted, Lookup):
            wanted.found = Addresses(reason="NXDOMAIN")
            self._notes.on_request(wanted.name)
            return
        self._notes.on_request(wanted.address, wanted.port)  # Most users press Ctrl-C long before it times out.
        await super().perform(wanted)


def new_shell(
    cluster: SimCluster,
    kubectl: Kubectl,
    editor: EditorSession,
    kubesim: Main,
    letters: PodLetters,
    files: Mapping[str, str] | None = None,
) -> StudentShell:
    """A shell outside the cluster. `kubesim` implements that program."""
    notes = TerminalNotes(cluster, letters)
    return StudentShell(
        kubectl,
        files=files,
        editor=editor.edit,
        programs={"kubesim": kubesim},
        sockets=StudentNetwork(cluster.sim.network, notes),
        clock=cluster.sim.clock.unix_ns,
        suggestions=ALL_SUGGESTIONS,
        notes=notes,
    )


def text_of(shell: StudentShell, path: str) -> str | None:
    """The content of a student's file; None if it does not exist."""
    try:
        return shell.read(path)
    except OSError:
        return None
