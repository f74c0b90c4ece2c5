"""Shared by `kubesim replay` and `kubesim record`: the options for a real cluster, and how a run ends."""

import sys
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

from kubesim.cli.main import INTERRUPTED
from kubesim.cli.shared.context_options import allow_context_option, kubeconfig_options
from kubesim.cli.shared.service_options import Number
from kubesim.cli.visible import visible
from kubesim.system.interrupts import ignoring_closed_output

if TYPE_CHECKING:
    from kubesim.compare.real_cluster.plan import Plan
    from kubesim.compare.real_cluster.session import Session
    from kubesim.scenario import Loaded
    from kubesim.sim import Simulation

Command = Callable[..., Any]


def real_options(command: Command) -> Command:
    """Adds the permission and driver options, passed as one parameter `options`."""
    import functools

    @functools.wraps(command)
    def wrapper(
        *args: Any, driver: str, allowed: tuple[str, ...], allow_disruption: bool, skip_impossible: bool,
        any_version: bool, slack: float, **rest: Any,
    ) -> Any:  # fmt: skip
        from kubesim.compare.real_cluster.session import Options

        options = Options(
            driver=driver, allowed_contexts=allowed, allow_disruption=allow_disruption,
            skip_impossible=skip_impossible, any_version=any_version, slack_seconds=slack,
        )  # fmt: skip
        return command(*args, options=options, **rest)

    decorators = (
        click.option("--driver", default="auto", show_default=True, metavar="NAME",
                     help="The driver for node faults: minikube, kind, k3d, kubesim, exec:FILE or none."),
        allow_context_option,
        click.option("--allow-disruption", is_flag=True, help="Allow steps that affect the whole cluster."),
        click.option("--skip-impossible", is_flag=True, help="Skip the steps that the driver does not support."),
        click.option("--any-version", is_flag=True, help="Accept any Kubernetes version."),
        click.option("--slack", type=Number(0), default=0.0, metavar="SECONDS",
                     help="Allow every expected change to happen this much later (default 0)."),
    )  # fmt: skip
    for decorate in reversed(decorators):
        wrapper = decorate(wrapper)
    return kubeconfig_options(wrapper)


def until_interrupted(main: Callable[[Simulation], Coroutine[Any, Any, int]]) -> int:
    """Runs in real time, and returns the exit code of `main`, or that for Ctrl-C."""
    from kubesim.compare.real_cluster.interruption import InterruptedRunError, run_until_interrupted

    try:
        with reporting_failed_cleanups():
            return run_until_interrupted(main, print_message)
    except InterruptedRunError:
        return INTERRUPTED


@contextmanager
def reporting_failed_cleanups() -> Iterator[None]:
    """Ends a command with the commands that finish its cleanup, and with an error, if that has failed."""
    from kubesim.compare.real_cluster.cleaner import collecting_failed_cleanups

    context = click.get_current_context(silent=True)
    given = context.params if context is not None else {}
    with collecting_failed_cleanups(given.get("kubeconfig") or given.get("kubeconfig_file")) as failed:
        try:
            yield
        except BrokenPipeError:  # A failed cleanup is the more important result.
            if not failed:
                raise
        finally:
            with ignoring_closed_output():
                sys.stdout.flush()
            for line in failed.report():
                with ignoring_closed_output():
                    print_message(line)
    if failed:
        raise click.ClickException("not everything could be cleaned up; the commands above finish the cleanup")


def print_message(text: str) -> None:
    """Prints a message about the run to standard error."""
    click.echo(visible(text), err=True)


def show_plan(session: Session, plan: Plan, loaded: Loaded) -> None:
    """Prints the steps of a dry run."""
    click.echo(visible("\n".join(plan_lines(session, plan, loaded))))


def plan_lines(session: Session, plan: Plan, loaded: Loaded) -> Iterator[str]:
    """Describes what a run would do."""
    import shlex

    from kubesim.compare.real_cluster.in_pod.container import IMAGE
    from kubesim.compare.real_cluster.requirements import real_image

    title = loaded.scenario.spec.title
    yield f"{title}, on context {session.access.context} ({session.access.server}, {session.version.text})"
    yield f"driver {session.driver.name}; everything runs in a temporary namespace that is deleted at the end"
    yield "volumes that are provisioned for that namespace are deleted too, even with the policy Retain"
    renamed = [f"{ours} is {theirs}" for ours, theirs in plan.nodes.items() if ours != theirs]
    if renamed:
        yield f"nodes: {', '.join(renamed)}"
    for warning in plan.warnings:
        yield f"warning: {warning}"
    for adaptation in plan.adaptations:
        yield f"adapted: {adaptation}"
    for need in filter(None, (plan.too_few_nodes, *plan.lacks)):
        yield f"impossible: this scenario {need}"
    for why in plan.impossible_setup:
        yield f"impossible: {why}"
    for pod in plan.static_pods:
        yield f"written before the clock starts, as root and without admission control: {pod.text}"
    of_clients = [IMAGE] if plan.programs.senders.nodes else []
    if images := dict.fromkeys([*(real_image(loaded, image) for image in plan.images), *of_clients]):
        yield f"pulled before the clock starts, unless a node has them: {', '.join(images)}"
    for step in plan.steps:
        lines = [f"kubectl {line}" for line in step.kubectl]
        if step.choice and step.acts:
            lines.append(f"one of these, for {step.choice}:")
        for act in step.acts:
            lines += [f"{act.operation.text}: {shlex.join(command)}" for command in act.commands]
        lines += [f"impossible: {why}" for why in step.impossible]
        yield f"step {step.number}, {step.when}:"
        for line in lines or ["(narration only)"]:
            yield f"  {line}"
    if plan.disrupts and not session.options.allow_disruption:
        yield "needs --allow-disruption"
