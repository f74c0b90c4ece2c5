"""`Kubectl`: parses a command line and runs its verb.

    output = await kubectl("get pods -o wide")        as at a terminal: the text, and `output.objects`
    code = await kubectl.main(words, terminal)        as a program: streams and an exit code
    lines = await kubectl.run("delete pod web")       as a step of a scenario or test

A verb's module is imported on first use, which keeps startup fast.
"""

import itertools
import os
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, ExitStack
from functools import partial
from pathlib import Path

from kubesim.api.connection import ApiConnection, ConnectionFactory, Login
from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.resources import Resource
from kubesim.api.session import STDERR, STDOUT
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.kubectl.command import Command, in_one_sentence, parse_command, parse_words, split
from kubesim.kubectl.earlier_rules import EarlierRule
from kubesim.kubectl.errors import FAILURES, KubectlError, format_errors
from kubesim.kubectl.login import entry_of, own_config
from kubesim.kubectl.session import Session
from kubesim.kubectl.terminal import StepTerminal, Terminal
from kubesim.kubectl.verbs import function_of
from kubesim.phrases import pluralize
from kubesim.sim.causes import USER_COMMAND, UserCommand

DEPRECATED = "Deprecated: "
WARNINGS = ("Warning: ", "# Warning: ")
NO_STEPS = ("config", "cp", "edit", "port-forward", "--kubeconfig", "--server")

_SESSIONS = itertools.count()


class Text(str):
    """A text that a notebook shows as it is: without quotes, and with the lines of a table unbroken."""

    __slots__ = ()

    def __repr__(self) -> str:
        return self.removesuffix("\n")

    def _repr_html_(self) -> str:
        from html import escape

        return f'<pre style="white-space: pre; overflow-x: auto; margin: 0">{escape(repr(self))}</pre>'


class Output(Text):
    """What a command printed on standard output. `objects` are those that it printed or wrote."""

    __slots__ = ("code", "objects", "stderr")
    code: int
    objects: list[Object]
    stderr: str

    def __repr__(self) -> str:
        return (self + self.stderr).removesuffix("\n")  # A notebook or prompt shows it as a terminal would.


class Kubectl:
    """Runs kubectl commands as `client`'s user, with files below `folder` and a default namespace.

    `config` is its kubeconfig, unless a command names a file; `kubectl config` changes it. `consent` decides whether
    a step may read manifests outside `folder`, and `expand` substitutes a scenario's parameters in their text.
    """

    def __init__(
        self,
        client: Client,
        folder: Path | None = None,
        namespace: str = "default",
        *,
        consent: Consent = TRUSTED,
        expand: Callable[[str], str] = str,
    ) -> None:
        self._consent = consent
        self._expand = expand
        self.client = client
        self.folder = folder or Path()
        self.config = own_config(namespace)
        self.earlier_rules = EarlierRule.NONE
        self.masks_secrets = False  # Whether the output omits the values of Secrets, because it is recorded.
        self.reads_first = False  # Whether a step also reads an object before it changes it, as a call does.
        # For a simulated cluster: each surrounds every command, and gets its --timeout in seconds, or 0.
        self.around_commands: list[Callable[[float], AbstractContextManager[None]]] = []
        self.wait_for_proxies = client.wait_for_proxies  # `wait` and `rollout status` end with it.
        self.make_connection: ConnectionFactory | None = client.make_connection
        if self.make_connection is None and hasattr(client.transport, "access"):
            self.make_connection = partial(_remote_connection, client)

    @property
    def namespace(self) -> str:
        """The namespace of the current context."""
        return str(self._context().get("namespace") or "default")

    @namespace.setter
    def namespace(self, name: str) -> None:
        self._context()["namespace"] = name

    def _context(self) -> Object:
        return entry_of(self.config, "context", self.config.get("current-context", "")) or {}

    async def __call__(
        self, line: str, *, stdin: str = "", editor: Callable[[str], str] | None = None, check: bool = True
    ) -> Output:
        """Runs a command as the real kubectl would. With `check`, an error that it prints is a KubectlError."""
        terminal = Terminal(self.folder, stdin.encode(), editor)
        objects: list[Object] = []
        code = await self.main(split(line), terminal, objects)
        output = Output(terminal.printed[STDOUT].decode(errors="replace"))
        output.code = code
        output.objects = objects
        output.stderr = terminal.printed[STDERR].decode(errors="replace")
        if check and code and any(each and not each.startswith(WARNINGS) for each in output.stderr.splitlines()):
            raise KubectlError(output.stderr.strip(), code)
        return output

    async def complete(self, words: Sequence[str], terminal: Terminal) -> list[str] | None:
        """Returns the completions of the last word after `kubectl`, or None if it is a file name."""
        from kubesim.kubectl.completion import completions

        return await completions(self, words, terminal)

    async def main(self, words: Sequence[str], terminal: Terminal, objects: list[Object] | None = None) -> int:
        """Runs the words after `kubectl`, prints errors, and returns the exit code. Fills `objects`, if given."""
        if words and words[0] == "__complete":  # Its words are incomplete and cannot be parsed as a command.
            from kubesim.kubectl.completion import for_scripts

            terminal.write(STDOUT, await for_scripts(self, words[1:], terminal))
            return 0
        failures: list[tuple[int, Exception]] = []
        last: list[Exception] = []
        try:
            session = Session(self, parse_words(words), terminal)
            failures = session.failures
            if objects is not None:
                session.objects = objects
                session.wants_objects = True
                session.is_unattended = True
            code = await _carry_out(session)
        except FAILURES as error:
            last, code = [error], error.code if isinstance(error, KubectlError) else 1
        errors = [error for _, error in sorted(failures, key=lambda failure: failure[0])] + last
        if errors and (text := format_errors(errors)):
            terminal.write(STDERR, text.encode(errors="surrogateescape"))
        return code or int(bool(errors))

    async def run(self, line: str, tell: Callable[[str], object] | None = None) -> list[str]:
        """Runs one command line as a step, and returns the printed lines; `tell` is called with each of them.

        The scenario controls time, so `delete` does not wait. The first error is raised: an ApiError, or a
        KubectlError with the file and line.
        """
        return await self.execute(parse_command(line), tell)

    async def execute(self, command: Command, tell: Callable[[str], object] | None = None) -> list[str]:
        """Carries out a parsed step."""
        self.check(command)
        # Print the lines of a write command together, or they would be interleaved with the controllers' activity.
        is_write = command.verb.name != "drain" and bool({"dry-run", "field-manager"} & command.verb.flags.keys())
        terminal = StepTerminal(self.folder, None if is_write else tell, self._consent, self._expand)
        session = Session(self, command, terminal, is_step=True)
        try:
            await _carry_out(session)
        except KubectlError as error:
            error.args = (in_one_sentence(error, command.verb),)
            raise
        finally:
            terminal.flush()
        if is_write and tell is not None:
            for line in terminal.lines:
                tell(line)
        return terminal.lines

    @classmethod
    def check(cls, command: Command) -> None:
        """KubectlError if a command cannot be a step: found before a run begins, not in its middle."""
        verb = command.verb
        if not verb.function:
            raise KubectlError(f"{verb.name or 'kubectl'} needs a subcommand: {', '.join(verb.children)}")
        flags = [f"--{name}" for name in command.flags]
        if refused := [word for word in (verb.path[0], *flags) if word in NO_STEPS]:
            raise KubectlError(
                f"a step cannot use {refused[0]}: steps have no kubeconfig, editor or ports, and cannot write files"
            )

    async def apply(self, manifest: Object, namespace: str = "") -> str:
        """`kubectl apply` of one object that is already read."""
        command = parse_words(["apply", f"--namespace={namespace}"])
        session = Session(self, command, StepTerminal(self.folder, None), is_step=True)
        return str(await function_of("apply:apply_manifest")(session, manifest))


async def apply_object(client: Client, resource: Resource, manifest: Object, namespace: str) -> str:
    """Applies one object; returns `created`, `configured` or `unchanged`."""
    whole = {"apiVersion": resource.api_version, "kind": resource.kind, **manifest}
    return (await Kubectl(client).apply(whole, namespace)).rpartition(" ")[2]


async def _carry_out(session: Session) -> int:
    command = session.command
    function = session.command.verb.function
    for flag in (flag for name, flag in command.verb.flags.items() if name in command.flags):
        if flag.help.startswith(DEPRECATED):
            session.warn(f"Flag --{flag.name} has been deprecated, {flag.help.removeprefix(DEPRECATED)}", prefix="")
    if command.switch("help") or not function:
        function = "help:show"
    elif command.flag("raw") and command.verb.flags["raw"].type == "text":
        function = "get:raw"
    outer = USER_COMMAND.get()
    USER_COMMAND.set(UserCommand(" ".join(("kubectl", *command.verb.path)), f"{os.getpid()}-{next(_SESSIONS)}"))
    try:
        with ExitStack() as stack:
            for around in session.program.around_commands:
                stack.enter_context(around(command.seconds("timeout")))
            code: int | None = await function_of(function)(session)
    finally:
        USER_COMMAND.set(outer)
        await session.way.close()
    if command.switch("warnings-as-errors") and (count := _count_warnings(session)):
        raise KubectlError(f"{pluralize(count, 'warning')} received")
    return code or 0


def _count_warnings(session: Session) -> int:
    """A program that is not run is no fault of the manifest, so its warning does not count."""
    from kubesim.containers.unknown_program import PROBE_WARNING_PREFIX

    return sum(not each.startswith(PROBE_WARNING_PREFIX) for each in session.warnings)


def _remote_connection(client: Client, login: Login) -> ApiConnection:
    from kubesim.kubectl.remote import RemoteConnection

    return RemoteConnection(login, getattr(client.transport, "access", None))
