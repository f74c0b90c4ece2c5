"""The end of `kubesim run` for an experiment: its settings, measurements and goals."""

import shlex

import click

from kubesim.cli.learn.run_progress import mark_run_done
from kubesim.cli.shared.timeline import Timeline
from kubesim.cli.visible import visible
from kubesim.scenario import Loaded
from kubesim.scenario.experiment.outcomes import Outcome, experiment_of
from kubesim.scenario.experiment.schema import Experiment
from kubesim.scenario.experiment.settings import shown_settings
from kubesim.scenario.experiment.summary import readings_by_case, verdict_of
from kubesim.scenario.spec.parameters import CASE
from kubesim.sim.doubts import Doubt
from kubesim.system.processes import quote_path


def conclude_experiment(argument: str, loaded: Loaded, outcome: Outcome, timeline: Timeline) -> list[Doubt]:
    """Prints the outcome. Marks a solution as done, and returns the doubts about it."""
    for doubt in () if outcome.is_solution else outcome.doubts:
        click.echo(f"Warning: {visible(str(doubt))}", err=True)
    print_settings(loaded)
    print_measurements(loaded, outcome)
    experiment = experiment_of(loaded)
    timeline.paragraph()
    if not outcome.is_solution:
        if hint := hint_for(experiment, outcome):
            timeline.prose(" ".join(hint.split()))
            timeline.paragraph()
        timeline.paragraph(f"{verdict_of(outcome)}. Change one setting at a time, as in:", "bold")
        click.echo(visible(f"  {example_command(argument, loaded)}"))
        return []
    mark_run_done("experiment", loaded.path)  # A student cannot end a doubt.
    if outcome.doubts:
        timeline.paragraph(f"{verdict_of(outcome)}:", "bold yellow")
        for doubt in outcome.doubts:
            timeline.paragraph(visible(str(doubt)), mark="?")
        return outcome.doubts
    timeline.paragraph(f"{verdict_of(outcome)}.", "bold green")
    timeline.prose(" ".join(experiment.conclusion.split()))
    return []


def hint_for(experiment: Experiment, outcome: Outcome) -> str:
    """The hint of the first missed goal that has one, in the order of the cases, or else the experiment's."""
    for case in experiment.cases or [""]:
        for measurement, result in zip(experiment.measurements, outcome.results, strict=True):
            if measurement.case == case and measurement.hint and not result.is_met:
                return f'Hint for "{measurement.title}": {measurement.hint}'
    return f"Hint: {experiment.hint}" if experiment.hint else ""


def print_settings(loaded: Loaded) -> None:
    """Prints each setting with its value and its choices."""
    shown = shown_settings(loaded.parameters, loaded.choices)
    settings = {f"{name}={loaded.choices[name]}": each for name, each in shown.items()}
    width = max(map(len, settings))
    click.secho("\nSettings", bold=True)
    for text, setting in settings.items():
        field = f" ({setting.field})" if setting.field else ""
        click.echo(visible(f"  {text:<{width}}  {setting.title}{field}: {', '.join(setting.choices)}"))


def print_measurements(loaded: Loaded, outcome: Outcome) -> None:
    """Prints the results with their goals, grouped by case."""
    experiment = experiment_of(loaded)
    title_width = max(len(each.title) for each in experiment.measurements)
    value_width = max(len(each.text) for each in outcome.results)
    for case, readings in readings_by_case(experiment, outcome).items():
        heading = experiment.cases.get(case, "Measurements")
        note = "" if case == loaded.case else f" (--set {CASE}={case} narrates this case)"
        click.echo(f"\n{click.style(visible(heading), bold=True)}{click.style(note, dim=True)}")
        for title, value, goal, is_met in readings:
            mark = click.style("✔", fg="green") if is_met else click.style("✘", fg="red")
            click.echo(f"  {mark} {visible(title):<{title_width}}  {value:>{value_width}}  goal: {goal}")


def example_command(argument: str, loaded: Loaded) -> str:
    """A command that keeps the user's changes, and changes one more setting, or else the last one."""
    settings = shown_settings(loaded.parameters, loaded.choices)
    changed = {name: loaded.choices[name] for name, each in settings.items() if loaded.choices[name] != each.initial}
    name = next((each for each in settings if each not in changed), list(settings)[-1])
    choices = settings[name].choices
    index = choices.index(loaded.choices[name]) if loaded.choices[name] in choices else 0
    changed[name] = choices[(index + 1) % len(choices)]
    texts = [text for text in loaded.overrides if _name_in(text) not in settings]
    texts += [f"{key}={value}" for key, value in changed.items()]
    return " ".join(["kubesim run", quote_path(argument), *(f"--set {shlex.quote(text)}" for text in texts)])


def _name_in(override: str) -> str:
    return override.partition("=")[0].removeprefix("spec.").removeprefix("parameters.")
