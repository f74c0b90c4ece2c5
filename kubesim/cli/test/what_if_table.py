"""Prints the results of `kubesim what-if` as tables."""

from collections.abc import Sequence

import click

from kubesim.cli.shared.service_options import print_table
from kubesim.cli.visible import visible
from kubesim.phrases import pluralize
from kubesim.testing.what_if import Answer, Capacity, Move, NotRunning

NONE = "-"
HEADS = ("POD", "FROM", "SUCCESSOR", "TO", "STATE", "AFTER")

NOT_RUNNING = "inconclusive, because some Pods were not running before the change"


def print_answer(answer: Answer) -> None:
    """Prints which Pod moves where; then the Pods that fit nowhere, and why."""
    if answer.moves:
        print_table(HEADS, [row(move) for move in answer.moves])
    else:
        click.echo("No Pod moves.")
    reasons: dict[str, list[str]] = {}
    for move in answer.moves:
        if move.why:
            reasons.setdefault(move.why, []).append(move.successor or move.pod)
    for why, pods in reasons.items():
        click.echo(f"\n{pluralize(len(pods), 'Pod')}: {visible(why)}\n  {', '.join(pods)}")
    for each in answer.blocked:
        end = "never succeeded" if each.seconds is None else f"succeeded after {each.seconds:.0f} s"
        click.echo(f"\nrefused: {each.pod} ({end})\n  {visible(each.message)}")
    for note in answer.notes:
        click.echo(f"\n{visible(note)}")
    print_not_running(answer.not_running)
    click.echo(f"\n{summary(answer)}")


def print_assumptions(assumptions: Sequence[str]) -> None:
    """Prints what the copy has assumed. It does not change the exit code."""
    if assumptions:
        click.echo("\n".join(["", *(f"assumed: {visible(each)}" for each in assumptions)]))


def print_not_running(found: Sequence[NotRunning]) -> None:
    """Prints the Pods that were not running before the change, grouped by reason."""
    names_by_reason: dict[str, list[str]] = {}
    for each in found:
        reason = f"{each.state}: {each.why}" if each.why else each.state
        names_by_reason.setdefault(reason, []).append(each.pod or f"Pods of {each.owner}")
    if found:
        click.echo("\nThese Pods were not running before the change, so the result does not hold for them:")
    for reason, names in names_by_reason.items():
        click.echo(f"  {', '.join(names)}\n    {visible(reason)}")


def row(move: Move) -> tuple[str, ...]:
    """The table's row for one Pod."""
    after = NONE if move.seconds is None else f"{move.seconds:.1f} s"
    cells = (move.pod, move.node, move.successor, move.to_node, move.state, after)
    return tuple(cell or NONE for cell in cells)


def summary(answer: Answer) -> str:
    """The final summary line."""
    is_scaling = answer.question.startswith("scale")
    forever = sum(each.seconds is None for each in answer.blocked)
    if answer.not_running and forever and not is_scaling:
        return f"{answer.question}: blocked; {forever} never evicted, and some Pods were not running before the change"
    if answer.not_running:
        return f"{answer.question}: {NOT_RUNNING}"
    if answer.no_pods:
        return f"{answer.question}: inconclusive, because the application has no Pods; check that it is deployed"
    if not answer.moves and not answer.blocked:
        return f"{answer.question}: no Pod has to move"
    outcome = "become{s} Ready" if is_scaling else "recover{s}"
    parts = []
    if moves := [move for move in answer.moves if move.state != "gone"]:
        verb = outcome.format(s="s" if len(moves) == 1 else "")
        parts.append(f"{sum(move.is_good for move in moves)} of {pluralize(len(moves), 'Pod')} {verb}")
    if any(move.seconds is not None for move in moves):
        parts[0] += f", the last after {answer.seconds:.1f} s"
    if deleted := len(answer.moves) - len(moves):
        parts.append(f"{pluralize(deleted, 'Pod')} deleted")
    if forever:
        parts.append("the replicas are not reached" if is_scaling else f"{forever} never evicted")
    return f"{answer.question}: {'; '.join(parts)}"


def print_capacity(found: Capacity) -> None:
    """Prints how many replicas fit, on which nodes, and the limiting factor."""
    wanted = "" if found.wanted is None else f" of {found.wanted}"
    click.echo(f"{found.what}: {found.fitting}{wanted} instances fit")
    if found.by_node:
        print_table(("NODE", "INSTANCES"), [(node, str(number)) for node, number in found.by_node.items()])
    if found.limit:
        click.echo(f"limited by: {visible(found.limit)}")
