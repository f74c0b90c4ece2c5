"""Released commands, options, verdicts and rule identifiers, which scripts rely on.

commands.json has the commands and options in the manual of 0.7.0 and 0.8.0, and ignored options of minikube.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import click
import pytest

from kubesim.cli.main import kubesim
from kubesim.history.rule_catalog import all_rules
from kubesim.testing.repeating.verdict import Verdict
from tests.stored import STORED

RELEASED: dict[str, str] = json.loads((STORED / "0.7.0/commands.json").read_text())
PRINT_OPTIONS = """
def pytest_cmdline_main(config):
    names = "context runs seeds driver allow_context allow_disruption any_version".split()
    print(*(config.getoption(f"kubesim_{name}") for name in names))
    return 0
"""


def command_called(path: str) -> click.Command:
    found: click.Command = kubesim
    for name in path.split()[1:]:
        assert isinstance(found, click.Group)
        below = found.get_command(click.Context(found), name)
        assert below is not None, f"{path} is gone"
        found = below
    return found


def options_of(path: str) -> set[str]:
    return {name for option in command_called(path).params for name in (*option.opts, *option.secondary_opts)}


def test_the_released_commands_keep_all_of_their_options() -> None:
    missing = {path: set(options.split()) - options_of(path) for path, options in RELEASED.items()}
    assert {path: options for path, options in missing.items() if options} == {}


@pytest.mark.parametrize("release", ["0.6.0", "0.8.0"])
def test_the_released_rule_identifiers_still_exist(release: str) -> None:
    released = (STORED / release / "rules.txt").read_text().split()
    assert set(released) - {rule.id for rule in all_rules()} == set()


def test_pytest_accepts_the_released_options_for_a_real_cluster(tmp_path: Path) -> None:
    """The hook in conftest.py ends pytest once the options are parsed, so no cluster is contacted."""
    (tmp_path / "conftest.py").write_text(PRINT_OPTIONS)
    options = """--kubesim-context three --kubesim-runs 2 --kubesim-seeds 5 --kubesim-driver minikube
        --kubesim-allow-context a --kubesim-allow-context b --kubesim-allow-disruption --kubesim-any-version"""
    command = [sys.executable, "-m", "pytest", "-p", "kubesim.testing.plugin", *options.split()]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "KUBECONFIG": str(tmp_path / "kubeconfig")}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert (done.stdout, done.stderr) == ("three 2 5 minikube ['a', 'b'] True True\n", "")


def test_the_verdicts_on_a_repeated_test_keep_their_released_words() -> None:
    released = {"CONFIRMED", "DIFFERS", "UNDECIDED", "FAILS ONLY ON THE REAL CLUSTER", "NO FAILURE SEEN"}
    assert released <= {verdict.value for verdict in Verdict}
