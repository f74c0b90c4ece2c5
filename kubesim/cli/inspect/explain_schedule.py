"""`kubesim explain-schedule`: explains why a Pod was scheduled to a node, or why it is unschedulable."""

from pathlib import Path
from typing import Any

import click

from kubesim.cli.shared.completion_items import scenario_names
from kubesim.cli.shared.namespace_option import context_namespace, shell_namespace_option
from kubesim.cli.shared.recording_file import read, record_scenario
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import output_option, print_json, profile_options
from kubesim.serve.errors import ServiceError

Fields = dict[str, Any]


@click.command("explain-schedule", short_help="Explain the scheduler's decision for a Pod.")
@click.argument("pod", required=False)
@click.option("-n", "--namespace", help="The Pod's namespace [default: the context's; without a POD: all].")
@shell_namespace_option
@profile_options
@click.option(
    "--trace", "trace_file", type=click.Path(dir_okay=False, path_type=Path), help="Use a recording from `run --trace`."
)
@click.option(
    "--scenario", metavar="FILE_OR_NAME", shell_complete=scenario_names, help="Run this scenario and explain that run."
)
@click.option("--seed", type=int, help="With --scenario: override the scenario's seed.")
@click.option(
    "--set",
    "overrides",
    metavar="K=V",
    multiple=True,
    help="With --scenario: override a field, such as cluster.nodes=5.",
)
@click.option("--attempt", type=click.IntRange(1), metavar="N", help="Only the Nth attempt.")
@output_option
@allow_scripts_option
def explain_schedule(
    pod: str | None,
    namespace: str | None,
    profile_name: str,
    home: Path,
    trace_file: Path | None,
    scenario: str | None,
    seed: int | None,
    overrides: tuple[str, ...],
    attempt: int | None,
    output: str,
) -> None:
    """Explain the scheduler's decision for a Pod: every node, every plugin, every attempt.

    Rejected nodes are shown with the reason. Feasible nodes are shown with the score of each plugin, normalized and
    multiplied by its weight (the raw score is in brackets). Without POD, it lists the Pods that have scheduling
    attempts. It reads the profile's running cluster, a recording or a scenario. `kubesim manual scheduling` explains
    the table.

    \b
    Example:
      kubesim explain-schedule web-7887448d46-9b5gw
      kubesim explain-schedule --scenario pending-for-lack-of-cpu
      kubesim explain-schedule web-0 --trace run.jsonl.gz --attempt 2 --output json
    """
    if trace_file is not None and scenario is not None:
        raise click.UsageError("use either --trace or --scenario, not both")
    if scenario is None and (seed is not None or overrides):
        raise click.UsageError("--seed and --set require --scenario")
    if pod is not None and "/" in pod:  # NAMESPACE/NAME as in the list, or pod/NAME as in kubectl.
        prefix, _, pod = pod.partition("/")
        kind = prefix.partition(".")[0]  # kubectl prints deployment.apps/web.
        if kind in ("deploy", "deployment", "sts", "statefulset", "ds", "daemonset", "rs", "replicaset", "job"):
            raise click.UsageError(f"{prefix}/{pod} is not a Pod; without an argument, this command lists the Pods")
        if prefix not in ("po", "pod", "pods"):
            namespace = prefix
    if trace_file is None and scenario is None:
        answer = _of_cluster(home, profile_name, namespace or context_namespace(home, profile_name), pod, attempt)
    else:
        lines = read(trace_file) if trace_file is not None else record_scenario(str(scenario), seed, overrides)
        where = str(trace_file or scenario)
        answer = _of_lines(lines, where, namespace or "default", pod, attempt, is_recording=scenario is None)
    if pod is None and namespace is not None:
        answer = {"pods": [one for one in answer["pods"] if one["pod"].startswith(f"{namespace}/")]}
    if output == "json":
        print_json(answer["pods"] if pod is None else answer)
        return
    from kubesim.cli.shared.scheduling_table import pods_in_lines, story_in_lines

    if pod is None:
        told = pods_in_lines(answer["pods"]) if answer["pods"] else [_nothing_tried(namespace)]
    else:
        told = story_in_lines(answer) if answer["attempts"] else [_untried(answer, pod)]
    click.echo("\n".join(told))


def _of_cluster(home: Path, profile_name: str, namespace: str, pod: str | None, attempt: int | None) -> Fields:
    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles.profile import existing_profile

    profile = existing_profile(home, profile_name)
    if pod is None:
        return ask(profile, "GET", "attempts")
    body: dict[str, object] = {"namespace": namespace, "pod": pod}
    if attempt is not None:
        body["attempt"] = attempt
    return ask(profile, "POST", "explain-schedule", body)


def _of_lines(
    lines: list[Fields], where: str, namespace: str, pod: str | None, attempt: int | None, *, is_recording: bool
) -> Fields:
    from kubesim.history.recording import AttemptsOfRecording

    attempts = AttemptsOfRecording(lines)
    if pod is None:
        return {"pods": attempts.pods()}
    key = f"{namespace}/{pod}"
    if not attempts.knows(key):
        known = [name for name in attempts.all_pods() if name.startswith(f"{namespace}/")]
        hint = f"; available: {_few([name.partition('/')[2] for name in known])}" if known else ""
        raise ServiceError(f'{where} has no Pod "{pod}" in the namespace "{namespace}"{hint}')
    story = attempts.story(key)
    if is_recording and not len(attempts) and not story.get("gates"):
        raise ServiceError(f"{where} contains no scheduling attempts; `kubesim run NAME --trace FILE` writes them")
    tried = [one["attempt"] for one in story["attempts"]]
    if attempt is not None and tried and attempt not in tried:
        raise ServiceError(f'the Pod "{pod}" has no attempt {attempt}; the last is {max(tried)}')
    return attempts.story(key, attempt)


def _untried(story: Fields, pod: str) -> str:
    """Explains why a Pod has no scheduling attempts."""
    if story.get("gates"):
        return (
            f'The Pod "{pod}" has no scheduling attempt yet: it is blocked by its scheduling gates '
            f"({', '.join(story['gates'])}) until "
            "they are removed from spec.schedulingGates."
        )
    if story["node"]:
        return (
            f'The Pod "{pod}" is on {story["node"]}, but no scheduling attempt is recorded: '
            "it was created with a nodeName, another scheduler placed it, or it is older than the history."
        )
    return f'The Pod "{pod}" has no scheduling attempt yet; its schedulerName is "{story["scheduler"]}".'


def _nothing_tried(namespace: str | None) -> str:
    return (
        "There are no scheduling attempts."
        if namespace is None
        else f'There are no scheduling attempts in the namespace "{namespace}".'
    )


def _few(names: list[str]) -> str:
    return ", ".join(names[:5]) + (" …" if len(names) > 5 else "")
