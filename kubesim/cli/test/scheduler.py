"""`kubesim scheduler compare`: runs one workload with two scheduler configurations."""

from pathlib import Path
from typing import Any

import click

from kubesim.cli.shared.completion_items import scenario_names
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import output_option, print_json, print_table

DEFAULT = "default"
Fields = dict[str, Any]


@click.group(short_help="Compare scheduler configurations.", context_settings={"help_option_names": ["-h", "--help"]})
def scheduler() -> None:
    """Compare how scheduler configurations place the same workload.

    \b
    Example:
      kubesim scheduler compare bin-packing-or-spreading default most-allocated.yaml
    """


@scheduler.command()
@click.argument("scenario", metavar="FILE_OR_NAME", shell_complete=scenario_names)
@click.argument("first", metavar="CONFIG")
@click.argument("second", metavar="CONFIG")
@click.option("--seed", type=int, help="Override the scenario's seed.")
@click.option("--set", "overrides", metavar="K=V", multiple=True, help="Override a field of the scenario.")
@output_option
@allow_scripts_option
def compare(scenario: str, first: str, second: str, seed: int | None, overrides: tuple[str, ...], output: str) -> None:
    """Run a scenario with two scheduler configurations, and compare node utilization, pending Pods and skew.

    CONFIG is a KubeSchedulerConfiguration file in the current directory or the scenario's, or the word default.

    \b
    Example:
      kubesim scheduler compare bin-packing-or-spreading default most-allocated.yaml
    """
    ends = [_play(scenario, config, seed, overrides) for config in (first, second)]
    if output == "json":
        print_json(ends)
        return
    names = dict.fromkeys(node["name"] for end in ends for node in end["nodes"])
    rows = [(name, *(cell for end in ends for cell in _cells(end, name))) for name in names]
    labels = (Path(first).name, Path(second).name)
    if labels[0] == labels[1]:
        labels = (first, second)
    print_table(("NODE", *(head for label in labels for head in (f"{label}: PODS", "CPU", "MEMORY"))), rows)
    for label, end in zip(labels, ends, strict=True):
        waiting = ", ".join(end["pending"]) or "none"
        click.echo(f"{label}: pending Pods: {waiting}; the Pod counts of the nodes differ by up to {end['skew']}")


def _cells(end: Fields, name: str) -> tuple[str, ...]:
    node = next((node for node in end["nodes"] if node["name"] == name), None)
    return ("-", "-", "-") if node is None else (str(node["pods"]), f"{node['cpu']} %", f"{node['memory']} %")


def _play(scenario: str, config: str, seed: int | None, overrides: tuple[str, ...]) -> Fields:
    """Runs the scenario with one configuration, and returns the final placement."""
    from kubesim.cli.shared.trust import load_with_consent
    from kubesim.cluster import NotReachedError, SimCluster
    from kubesim.scenario import ScenarioError, find_scenario, run_scenario
    from kubesim.sim import SimulationError
    from kubesim.sim import run as run_on_virtual_time

    clusters: list[SimCluster] = []
    try:
        path = find_scenario(scenario)
        chosen = "" if config == DEFAULT else str(_file(config, path.parent))
        loaded = load_with_consent(str(path), (*overrides, f"cluster.schedulerConfig={chosen!r}"))
        run_on_virtual_time(lambda: run_scenario(loaded, lambda _: None, seed=seed, on_cluster=clusters.append))
    except (ScenarioError, SimulationError, NotReachedError) as error:
        raise click.ClickException(str(error)) from None
    return {"config": config, **_end(clusters[0])}


def _file(config: str, folder: Path) -> Path:
    for path in (Path(config), folder / config):
        if path.is_file():
            return path.absolute()
    raise click.ClickException(
        f'there is no file "{config}" in the current directory or in {folder}; specify a file or {DEFAULT}'
    )


def _end(cluster: Any) -> Fields:
    """The utilization of each node, the pending Pods, and the skew."""
    from kubesim.api.resources import NODES, PODS
    from kubesim.api.views import Node, Pod
    from kubesim.scheduler.pod_info import CPU, MEMORY, add, amounts, pod_requests

    pods = [stored.view(Pod) for stored in cluster.all(PODS)]
    pods = [pod for pod in pods if pod.status.phase not in ("Succeeded", "Failed")]
    nodes = []
    for stored in cluster.all(NODES):
        there = [pod for pod in pods if pod.spec.node_name == stored.name]
        asked: dict[str, int] = {}
        for pod in there:
            add(asked, pod_requests(pod.spec))
        has = amounts(stored.view(Node).status.allocatable)
        shares = {name: 100 * asked.get(name, 0) // has[name] if has.get(name) else 0 for name in (CPU, MEMORY)}
        nodes.append({"name": stored.name, "pods": len(there), **shares})
    counts = [node["pods"] for node in nodes]
    pending = [f"{pod.metadata.namespace}/{pod.metadata.name}" for pod in pods if not pod.spec.node_name]
    return {"nodes": nodes, "pending": pending, "skew": max(counts, default=0) - min(counts, default=0)}
