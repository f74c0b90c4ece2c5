"""What the arguments and variables of a container say about its server: its page, its ports and its addresses.

Every probe and every request needs these, so a container parses them once.
"""

from functools import cached_property

from kubesim.containers.bind_addresses import binds_to_loopback
from kubesim.containers.container import Container
from kubesim.containers.environment import ContainerEnvironment, expand_variables
from kubesim.containers.listening import Listener, Words, listener_of, listens_at
from kubesim.containers.web_servers import Page, Readable, page_in_arguments


class ServerArguments:
    """Valid for one `environment`. If a script has started the server, it ran `server_words` in `directory`."""

    def __init__(
        self,
        container: Container,
        environment: ContainerEnvironment,
        files: Readable,
        server_words: Words,
        directory: str,
    ) -> None:
        self.environment = environment
        self._container = container
        self._files = files
        self._server_words = server_words
        self._directory = directory or environment.working_dir
        self._listener = listener_of(container.main) or Listener(None)
        self._image = self._listener.known.name if self._listener.known else ""
        self._is_open: dict[tuple[int, str], bool] = {}  # By port and protocol.
        self._is_local: dict[int, bool] = {}  # By port.

    @cached_property
    def page(self) -> tuple[Page, int] | None:
        """The HTTP handler and the port that the arguments specify, if any."""
        words = [expand_variables(word.strip("\"'"), self.environment.variables) for word in self._listener.words]
        return page_in_arguments(self._image, words, self._files, self._directory) if words else None

    def listens_at(self, port: int, protocol: str) -> bool:
        """Whether the program listens on a port, according to its Pod spec and its image's row."""
        if (port, protocol) not in self._is_open:
            self._is_open[port, protocol] = listens_at(self._container, port, protocol)
        return self._is_open[port, protocol]

    def binds_to_loopback(self, port: int) -> bool:
        """Whether the arguments name only loopback addresses for a port."""
        if port not in self._is_local:
            variables = self.environment.variables
            words = self._server_words or [expand_variables(word, variables) for word in self._listener.words]
            self._is_local[port] = binds_to_loopback(self._image, words, port)
        return self._is_local[port]
