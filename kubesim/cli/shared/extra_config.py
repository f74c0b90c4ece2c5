"""The option `--extra-config` of `kubesim start`."""

import click


def parse_flags(_: click.Context, __: click.Parameter, options: tuple[str, ...]) -> dict[str, str] | None:
    """The flags by COMPONENT.NAME; None if the option was not given."""
    if not options:
        return None
    from kubesim.flags.extra_config import FlagError, parse_options

    try:
        return parse_options(filter(None, options)).flags
    except FlagError as error:
        raise click.BadParameter(str(error)) from None


extra_config_option = click.option(
    "--extra-config",
    metavar="COMPONENT.FLAG=VALUE",
    multiple=True,
    callback=parse_flags,
    help="Set a flag of a component, as in minikube; repeat it for several. It replaces all flags of an earlier start, "
    'and "" removes them. `kubesim manual flags` lists them.',
)
