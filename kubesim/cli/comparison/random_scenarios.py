"""`kubesim compare random`: prints the results of generated scenarios."""

from collections import Counter
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

from kubesim.cli.comparison.real_options import print_message
from kubesim.cli.main import FAILED
from kubesim.cli.shared.service_options import print_json
from kubesim.compare.random_scenarios.search import Verdict
from kubesim.compare.random_scenarios.seeds import compare_seeds
from kubesim.compare.scenarios.request import RealRuns
from kubesim.extras import install_advice
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import AGAINST_KUBESIM
from kubesim.sim.clock import wall_now
from kubesim.system.processes import quote_path

SHOWN_MAX = 5


def compare_random(request: RealRuns, count: int, seed: int | None, rules: Rules, *, output: str) -> int:
    """Compares `count` scenarios. Returns 1 if one of them differs."""
    if find_spec("hypothesis") is None:
        raise click.ClickException(f"generating scenarios needs {install_advice('testing')}")
    first_seed = int(wall_now().timestamp() * 1000) % 1_000_000 if seed is None else seed
    results = compare_seeds(request, range(first_seed, first_seed + count), rules, print_message)
    counts = Counter(result["verdict"] for result in results)
    if output == "json":
        print_json({"ok": not counts[Verdict.DIFFERENT], "seed": first_seed, "scenarios": results})
    else:
        print_summary(results, counts)
    return FAILED if counts[Verdict.DIFFERENT] else 0


def print_summary(results: list[dict[str, Any]], counts: Counter[str]) -> None:
    """Prints each difference with its commands, and the verdict."""
    for result in results:
        if result["verdict"] != Verdict.DIFFERENT:
            continue
        click.echo(f"\nseed {result['seed']}:")
        for line in result["steps"]:
            click.echo(f"  kubectl {line}")
        for difference in result["differences"][:SHOWN_MAX]:
            click.echo(f"  ✘ {difference['text']}")
        if (more := len(result["differences"]) - SHOWN_MAX) > 0:
            click.echo(f"  and {more} more")
        click.echo(f"  reproduce it: kubesim run {quote_path(Path(result['file']).parent)}")
    steps = sum(len(result["steps"]) for result in results)
    if counts[Verdict.DIFFERENT]:
        click.echo(f"\n✘ {counts[Verdict.DIFFERENT]} of {len(results)} scenarios differ")
    else:
        click.echo(f"✔ no differences; scenarios: {len(results)}, steps compared: {steps}")
    if counts[Verdict.RACE]:
        click.echo(f"{counts[Verdict.RACE]} of them had a race: one run differed, but its repeat did not")
    if any(result.get("againstKubesim") for result in results):
        click.echo(AGAINST_KUBESIM)
