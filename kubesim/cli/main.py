"""The command line: reads arguments, calls, renders. Everything heavy is imported by the command that needs it.

Exit codes: 0 fine, 1 an expectation does not hold or something differs, 2 bad input, 3 a bug of ours, 130
interrupted.
"""

from __future__ import annotations

import atexit
import gc
import importlib
import os
import sys
from collections.abc import Sequence
from io import TextIOWrapper
from typing import TYPE_CHECKING, Any, NoReturn

import click

from kubesim.cli.visible import visible

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

# Name → where the command is, and its summary. That stands here too, so that --help and the Tab key import no command.
TABLE = {
    "course": ("kubesim.cli.course:course", "Learn step by step: a first class, CKAD, CKA."),
    "run": ("kubesim.cli.run:run", "Run a scenario and narrate it."),
    "scenarios": ("kubesim.cli.scenarios:scenarios", "The library of scenarios."),
    "exercise": ("kubesim.cli.exercise:exercise", "Repair a broken cluster."),
    "grade": ("kubesim.cli.grade:grade", "Grade what students or agents make of exercises."),
    "mcp": ("kubesim.cli.mcp:mcp", "Offer a cluster to an AI agent, over MCP."),
    "new": ("kubesim.cli.new:new", "Begin a scenario or an exercise."),
    "site": ("kubesim.cli.site:site", "Write the site of a cluster in a browser tab."),
    "share": ("kubesim.cli.site:share", "Print a link to your own scenario or exercise."),
    "schema": ("kubesim.cli.schema:schema", "Print the JSON schema of a file, for editors."),
    "why": ("kubesim.cli.why:why", "Say why an object is as it is, or what it waits for."),
    "watch": ("kubesim.cli.watch:watch", "Narrate what happens in the cluster, as it happens."),
    "narrate": ("kubesim.cli.narrate:narrate", "Narrate a recording."),
    "explain-schedule": (
        "kubesim.cli.explain_schedule:explain_schedule",
        "Say why a Pod went where it went, or nowhere.",
    ),
    "scheduler": ("kubesim.cli.scheduler:scheduler", "Compare configurations of the scheduler."),
    "start": ("kubesim.cli.start:start", "Start a cluster in the background and point kubectl at it."),
    "status": ("kubesim.cli.status:status", "Show how a cluster is."),
    "stop": ("kubesim.cli.stop:stop", "Stop a cluster; its state is kept."),
    "delete": ("kubesim.cli.delete:delete", "Delete a cluster and its state."),
    "dashboard": ("kubesim.cli.dashboard:dashboard", "Show the cluster in the browser."),
    "top": ("kubesim.cli.top:top", "Show the cluster in the terminal."),
    "list": ("kubesim.cli.profile:list_profiles", "List the clusters."),
    "profile": ("kubesim.cli.profile:profile", "List the clusters."),
    "logs": ("kubesim.cli.logs:logs", "Show the log of a cluster's service."),
    "kubectl": ("kubesim.cli.kubectl:kubectl", "Run kubectl on a cluster."),
    "shell": ("kubesim.cli.shell:shell", "Open a shell with a kubectl of its own."),
    "service": ("kubesim.cli.service:service", "Open a Service, or list all."),
    "ip": ("kubesim.cli.profile:ip", "Print a node's address."),
    "node": ("kubesim.cli.node:node", "List, add, stop, start and delete nodes."),
    "ssh": ("kubesim.cli.ssh:ssh", "Open a shell on a node."),
    "image": ("kubesim.cli.registry:image", "List and load images."),
    "registry": ("kubesim.cli.registry:registry", "Publish images, break registries."),
    "addons": ("kubesim.cli.addons:addons", "List, enable and disable addons."),
    "compose": ("kubesim.cli.compose:compose", "Run a Compose file on Kubernetes."),
    "pause": ("kubesim.cli.clock:pause", "Pause a cluster's time."),
    "resume": ("kubesim.cli.clock:resume", "Let a paused cluster's time go on."),
    "unpause": ("kubesim.cli.clock:resume", "Let a paused cluster's time go on."),
    "step": ("kubesim.cli.clock:step", "Let a paused cluster go on for a moment."),
    "speed": ("kubesim.cli.clock:speed", "Set how fast a cluster's time goes."),
    "clock": ("kubesim.cli.clock:clock", "Show a cluster's time."),
    "proxy": ("kubesim.cli.proxy:proxy", "Show kube-proxy's rules on a node."),
    "trace-packet": ("kubesim.cli.trace_packet:trace_packet", "Show how a packet finds a Pod, hop by hop."),
    "compare": ("kubesim.cli.compare:compare", "Compare two recordings."),
    "import": ("kubesim.cli.import_cluster:import_cluster", "Make a simulated cluster from a real one."),
    "what-if": ("kubesim.cli.what_if:what_if", "Ask what would happen."),
    "component": ("kubesim.cli.component:component", "Stop a part of a cluster, or run one on any apiserver."),
    "etcd": ("kubesim.cli.etcd:etcd", "Serve an etcd, or look into a cluster's."),
    "replay": ("kubesim.cli.replay:replay", "Run a scenario on a real cluster."),
    "record": ("kubesim.cli.record:record", "Record what happens on a real cluster."),
    "report": ("kubesim.cli.report:report", "Make a page, a drawing or Markdown of a run."),
    "sweep": ("kubesim.cli.sweep:sweep", "Play a scenario or a test with many seeds."),
    "replay-test": ("kubesim.cli.replay_test:replay_test", "Play the failure of a test again."),
    "envtest": ("kubesim.cli.envtest:envtest", "Run Go operators' envtest suites on kubesim."),
    "fidelity": ("kubesim_fidelity.command:fidelity", "Play recordings of a real cluster, count what agrees."),
    "classroom": ("kubesim.cli.classroom:classroom", "Watch all clusters of a classroom."),
    "version": ("kubesim.cli.version:version", "Print the version."),
    "completion": ("kubesim.cli.completion:completion", "Print a shell's completion script."),
}
COMMANDS = {name: target for name, (target, _) in TABLE.items()}
SUMMARIES = {name: summary for name, (_, summary) in TABLE.items()}
# On Windows a list imports the commands, to say which do not work there; but not these, which import the simulator.
HEAVY = {name: SUMMARIES[name] for name in ("run", "scenarios", "what-if", "replay", "record", "fidelity")}
LISTS = "kubesim.lists"  # In a context's meta: only names and summaries of commands are wanted.
FAILED, BAD_INPUT, OUR_BUG, INTERRUPTED = 1, 2, 3, 130


class Commands(click.Group):
    """A group that imports a command only when it is used, so that `kubesim version` is quick."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002
        """The names, in the order in which a newcomer meets them."""
        return list(COMMANDS)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """The list in --help."""
        ctx.meta[LISTS] = True
        super().format_commands(ctx, formatter)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """The names that begin so."""
        ctx.meta[LISTS] = True
        return super().shell_complete(ctx, incomplete)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Imports the command."""
        if ctx.meta.get(LISTS) and cmd_name in (HEAVY if os.name == "nt" else SUMMARIES):
            return click.Command(cmd_name, short_help=SUMMARIES[cmd_name])
        target = COMMANDS.get(cmd_name)
        if target is None:
            return None
        module, _, attribute = target.partition(":")
        try:
            command: click.Command = getattr(importlib.import_module(module), attribute)
        except ModuleNotFoundError as error:
            if error.name != "fcntl":  # Python has it on every system but Windows.
                raise
            return not_on_windows(cmd_name)
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Names the nearest command for a misspelt one."""
        if args and args[0] not in COMMANDS:
            import difflib

            near = difflib.get_close_matches(args[0], COMMANDS, n=1)
            hint = f'; did you mean "{near[0]}"?' if near else "; `kubesim --help` lists what there is"
            ctx.fail(f'there is no command "{args[0]}"{hint}')
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Runs the command. That the reader of its output (less, head) went away is no failure."""
        try:
            return super().invoke(ctx)
        except BrokenPipeError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # What is still held goes nowhere.
            return 0


def not_on_windows(name: str) -> click.Command:
    """Stands for a command that needs background processes and file locks as POSIX has them."""

    def refuse(**_: object) -> NoReturn:
        raise click.ClickException(
            f"`kubesim {name}` needs Linux or macOS; on Windows it works in WSL (`wsl --install`)"
        )

    rest = click.Argument(["rest"], nargs=-1, type=click.UNPROCESSED)
    settings = {"ignore_unknown_options": True}
    return click.Command(name, settings, refuse, [rest], short_help="Needs Linux, macOS or WSL.", add_help_option=False)


def show_version(ctx: click.Context, _: click.Parameter, wanted: bool) -> None:
    """`kubesim --version`."""
    if wanted:
        from kubesim.cli.version import version

        ctx.invoke(version)
        ctx.exit()


@click.command(cls=Commands, context_settings={"help_option_names": ["-h", "--help"]})
@click.option(
    "--version", is_flag=True, is_eager=True, expose_value=False, callback=show_version, help="Print the version."
)
def kubesim() -> None:
    """A Kubernetes control plane in one process, on a clock that you own.

    \b
    Example:
      kubesim run node-failure
    """


def main(arguments: Sequence[str] | None = None) -> NoReturn:
    """The `kubesim` program."""
    # Hardly anything that is made while modules are imported dies: to look for cycles in it costs a tenth of the
    # start. A simulation turns it on again (sim.run); what does not simulate is over before it would matter.
    gc.disable()
    atexit.register(gc.freeze)  # Else Python takes all modules and the cluster apart, which is a tenth of a lesson.
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors="replace")  # A terminal that has no arrows gets question marks.
    name = "minikube" if os.path.basename(sys.argv[0]) == "minikube" else "kubesim"  # By a link: see output.py.
    try:
        code: Any = kubesim.main(args=arguments, prog_name=name, standalone_mode=False)
        sys.exit(code if isinstance(code, int) else 0)
    except click.exceptions.NoArgsIsHelpError as error:
        error.show()
        sys.exit(BAD_INPUT)
    except click.ClickException as error:
        sys.stdout.flush()  # The narration comes before the error, also through a pipe.
        click.echo(f"Error: {visible(error.format_message())}", err=True)
        sys.exit(BAD_INPUT)
    except (KeyboardInterrupt, click.Abort):
        click.echo("\ninterrupted", err=True)
        sys.exit(INTERRUPTED)
    except Exception as error:
        click.echo(f"Error: this is a bug in kubesim: {type(error).__name__}: {error}", err=True)
        if os.environ.get("KUBESIM_DEBUG"):
            import traceback

            traceback.print_exc()
        else:
            click.echo("Run again with KUBESIM_DEBUG=1 for the whole story, and please report it.", err=True)
        sys.exit(OUR_BUG)


if __name__ == "__main__":
    main()
