"""The command reference is generated from the help of the commands."""

import re
from pathlib import Path

import click

from kubesim.cli.reference import help_of, reference
from tests.cli.command_tree import commands

PAGE = Path(__file__).parents[2] / "docs" / "reference" / "cli.md"


def entries() -> dict[str, str]:
    """The text below each command's heading. The options of `kubesim` itself are in the introduction."""
    introduction, *parts = re.split(r"^### (.*)\n", PAGE.read_text(encoding="utf-8"), flags=re.MULTILINE)
    return {"kubesim": introduction} | dict(zip(parts[::2], parts[1::2], strict=True))


def test_the_page_is_up_to_date() -> None:
    assert PAGE.read_text(encoding="utf-8") == reference(), "run `make reference`"


def test_every_command_has_a_description_and_an_example() -> None:
    assert [path for path, command in commands().items() if not all(help_of(command))] == []


def test_the_page_has_every_visible_command_and_option_and_no_hidden_one() -> None:
    texts = entries()
    assert texts.keys() == commands().keys()
    wrong = [
        (path, option.name)
        for path, command in commands().items()
        for option in command.params
        if isinstance(option, click.Option)
        and bool(re.search(rf"`{max(option.opts, key=len)}[ `]", texts[path])) == option.hidden
    ]
    assert wrong == []


def test_every_visible_option_has_help() -> None:
    options = [(path, each) for path, command in commands().items() for each in command.params]
    visible = [(path, each) for path, each in options if isinstance(each, click.Option) and not each.hidden]
    assert [(path, each.name) for path, each in visible if not (each.help or "").endswith(".")] == []


def test_an_option_has_its_values_its_default_and_its_environment_variable() -> None:
    assert "of a new cluster. From 0 to 5,000. | 3, or 1 if" in entries()["kubesim start"]
    assert (
        "One of `refused`, `timeout`, `no-such-host`, `unavailable`. | `refused` |"
        in entries()["kubesim registry down"]
    )
    assert "Environment: `KUBESIM_SITE`." in entries()["kubesim share"]
