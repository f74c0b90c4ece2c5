"""`kubesim test replay`: replays a failure that `simulate` or `kubesim test operator` found."""

from __future__ import annotations

import os
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import click


@click.command("replay", short_help="Replay a recorded test failure.")
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
@click.option("--until", type=float, metavar="SECONDS", help="Narrate only up to this second.")
@click.option("--pdb", is_flag=True, help="Stop in Python's debugger where the run fails.")
def replay_test(file: Path, until: float | None, pdb: bool) -> None:
    """Replay the test failure in FILE, and narrate the whole run.

    `kubesim test operator` and tests decorated with `simulate` write such files. Run this command in the directory
    where the test ran: it starts the test or the operator that the file names. If the recorded failure is not
    reproduced, the command reports that and searches again. The exit code is 1 if the test still fails. See
    `kubesim manual operator-tests#replaying-a-failure`.

    \b
    Example:
      kubesim test replay .kubesim/test_website.py-test_website.json --until 30
    """
    from kubesim.testing.fault_search.failure_file import COMMAND, REPLAY, UNTIL, read_failure

    try:
        failure = read_failure(file)
    except ValueError as error:
        raise click.ClickException(str(error)) from None
    if failure.test.startswith(COMMAND):
        from kubesim.cli.shared.trust import consent_for
        from kubesim.cli.test.operator import replay_failure
        from kubesim.lessons.scenario import ScenarioError

        if pdb:
            raise click.ClickException("--pdb needs a failure from pytest; this one is from `kubesim test operator`")
        try:  # The file may come from a bug report, and can name any command.
            consent_for(file).ask("runs a program", failure.test)
        except ScenarioError as error:
            raise click.ClickException(str(error)) from None
        raise SystemExit(replay_failure(failure, until))
    if find_spec("pytest") is None:
        raise click.ClickException("pytest is not installed with this kubesim; use the environment of your tests")
    environment = {**os.environ, REPLAY: str(file.resolve())}
    if until is not None:
        environment[UNTIL] = str(until)
    options = ["--pdb"] if pdb else []
    test = failure.test
    source = test.partition("::")[0]  # It is relative to pytest's root directory.
    if not os.path.exists(source):
        test = next((os.path.join(root, test) for root in Path.cwd().parents if os.path.exists(root / source)), test)
    command = [sys.executable, "-m", "pytest", "-q", "-rN", "--capture=no", *options, test]
    raise SystemExit(min(subprocess.run(command, env=environment, check=False).returncode, 2))
