"""The option --allow-scripts: consent in advance, for all that `kubesim.cli.shared.trust` would ask about."""

import click


def note_allow_scripts(context: click.Context, _: click.Parameter, is_given: bool) -> bool:
    """The option's callback. The consent also holds for the commands that this one invokes."""
    if is_given:
        context.meta[__name__] = True
    return is_given


def allows_scripts() -> bool:
    """Whether the running command has the option."""
    context = click.get_current_context(silent=True)
    return context is not None and __name__ in context.meta


allow_scripts_option = click.option(
    "--allow-scripts",
    is_flag=True,
    expose_value=False,
    callback=note_allow_scripts,
    help="Run the code in the given files without asking.",
)
