"""`kubesim trace-packet`: traces one connection, hop by hop."""

from pathlib import Path
from typing import Any

import click

from kubesim.api.errors import ApiError
from kubesim.cli.main import FAILED
from kubesim.cli.shared.completion_items import scenario_names
from kubesim.cli.shared.namespace_option import context_namespace, shell_namespace_option
from kubesim.cli.shared.recording_file import seconds_of
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import output_option, print_json, profile_options
from kubesim.cli.visible import visible
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import existing_profile


@click.command("trace-packet", short_help="Trace a packet to a Pod, hop by hop.")
@click.argument("source", metavar="FROM")
@click.argument("target", metavar="TO")
@click.option("-n", "--namespace", help="The namespace of Pods and Services [default: that of kubectl's context].")
@shell_namespace_option
@click.option(
    "--scenario",
    metavar="FILE_OR_NAME",
    shell_complete=scenario_names,
    help="Use a run of this scenario instead of a running cluster.",
)
@click.option(
    "--at", "seconds", metavar="TIME", callback=seconds_of, help="The time in the run (120, 80s, 2m); default: the end."
)
@profile_options
@output_option
@allow_scripts_option
def trace_packet(
    source: str, target: str, namespace: str | None, scenario: str | None, seconds: float | None, profile_name: str,
    home: Path, output: str,
) -> int:  # fmt: skip
    """Trace a connection: the DNS lookup, the matching rules, the endpoint, the container and the response.

    FROM is a Pod (NAME or NAMESPACE/NAME), a node, or "outside". TO is a Service, pod/NAME, a node, a DNS name, an IP
    address or a URL, with an optional :PORT. The exit code is 1 if there is no response.

    \b
    Example:
      kubesim trace-packet web-7887448d46-znqcz db:5432
      kubesim trace-packet outside node-1:30080
      kubesim trace-packet node-1 web --scenario stale-proxy --at 120
    """
    body: dict[str, object] = {"from": source, "to": target, "namespace": namespace or "default"}
    if scenario is not None:
        answer = in_scenario(scenario, seconds, body)
    elif seconds is not None:
        raise click.UsageError("--at requires --scenario: a running cluster can only be traced at the current time")
    else:
        body["namespace"] = namespace or context_namespace(home, profile_name)
        answer = ask(existing_profile(home, profile_name), "POST", "trace-packet", body)
    if output == "json":
        print_json(answer)
    else:
        show(answer)
    return 0 if answer["arrived"] else FAILED


def in_scenario(name: str, seconds: float | None, body: dict[str, object]) -> dict[str, Any]:
    """Runs a scenario up to the given time, and traces the packet then."""
    from kubesim.cli.shared.trust import load_with_consent
    from kubesim.cluster import NotReachedError
    from kubesim.scenario import ScenarioError
    from kubesim.serve.control.trace_in_run import trace_in_run
    from kubesim.sim import SimulationError

    try:
        loaded = load_with_consent(name)
        until = loaded.scenario.spec.until
        if seconds is not None and seconds > until:
            raise click.UsageError(f"the run of {loaded.scenario.metadata.name} ends at {until:g} s")
        return trace_in_run(loaded, until if seconds is None else seconds, body)
    except (ScenarioError, ApiError, SimulationError, NotReachedError) as error:
        raise click.UsageError(str(error)) from None


def show(answer: dict[str, Any]) -> None:
    """Prints a line per hop with its rules below it, and then the verdict."""
    width = max(len(hop["at"]) for hop in answer["hops"])
    for number, hop in enumerate(answer["hops"], 1):
        click.echo(f"{number:>2}  {hop['at']:<{width}}  {hop['kind']:<9}  {visible(hop['text'])}")
        for line in hop["details"]:
            click.echo(f"    {'':<{width}}  {'':<9}    {visible(line)}")
    click.echo()
    click.echo(click.style(visible(answer["verdict"]), fg="green" if answer["arrived"] else "red"))
