"""Lists the commands that take `--profile`, with their defaults.

python -m tools.default_profiles > kubesim/serve/courses/default_profiles.json
"""

import json

import click

from kubesim.cli.main import COMMANDS, kubesim
from kubesim.cli.reference import below, options_of


def default_profiles() -> dict[str, str]:
    """Omits a command such as `what-if`, which uses no profile by default."""
    root = click.Context(kubesim, info_name="kubesim")
    return {
        context.command_path.removeprefix("kubesim "): option.default
        for name in COMMANDS
        for context in below(root, name)
        for option in options_of(context)
        if "--profile" in option.opts and isinstance(option.default, str) and option.default
    }


if __name__ == "__main__":
    print(json.dumps(default_profiles(), indent=2))
