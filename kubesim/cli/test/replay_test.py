"""`kubesim test replay`: replays a failure that `simulate` or `kubesim test operator` found."""

import os
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import click

from kubesim.api.consent import RUNS_PYTHON, is_inside
from kubesim.cli.shared.script_option import allow_scripts_option


@click.command("replay", short_help="Replay a recorded test failure.")
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
@click.option("--until", type=float, metavar="SECONDS", help="Narrate only up to this second.")
@click.option("--pdb", is_flag=True, help="Stop in Python's debugger where the run fails.")
@allow_scripts_option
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
    from kubesim.testing.operators.fault_search.failure_file import COMMAND, REPLAY, UNTIL, read_failure

    try:
        failure = read_failure(file)
    except ValueError as error:
        raise click.ClickException(str(error)) from None
    if failure.test.startswith(COMMAND):
        from kubesim.cli.test.operator import replay_failure

        if pdb:
            raise click.ClickException("--pdb needs a failure from pytest; this one is from `kubesim test operator`")
        ask_to_run(file, "runs a program", failure.test)
        raise SystemExit(replay_failure(failure, until))
    if find_spec("pytest") is None:
        raise click.ClickException("pytest is not installed with this kubesim; use the environment of your tests")
    environment = {**os.environ, REPLAY: str(file.resolve())}
    if until is not None:
        environment[UNTIL] = str(until)
    options = ["--pdb"] if pdb else []
    source = failure.test.partition("::")[0]  # It is relative to pytest's root directory.
    roots = (Path.cwd(), *Path.cwd().parents)
    root = next((each for each in roots if os.path.exists(each / source)), Path.cwd())
    if not is_own_test(file, root, root / source):
        ask_to_run(file, RUNS_PYTHON, failure.test)
    test = failure.test if root == Path.cwd() else os.path.join(root, failure.test)
    command = [sys.executable, "-m", "pytest", "-q", "-rN", "--capture=no", *options, test]
    raise SystemExit(min(subprocess.run(command, env=environment, check=False).returncode, 2))


def is_own_test(file: Path, root: Path, source: Path) -> bool:
    """Whether a test of the current project has saved the failure. One from a bug report can name any file."""
    from kubesim.testing.operators.fault_search.failure_file import FOLDER

    is_saved_here = any(is_inside(file, directory / FOLDER) for directory in (Path.cwd(), root))
    return is_saved_here and os.path.isfile(source) and is_inside(source, root)


def ask_to_run(file: Path, action: str, subject: str) -> None:
    """Ends the command unless the user consents."""
    from kubesim.cli.shared.trust import consent_for
    from kubesim.scenario import ScenarioError

    try:
        consent_for(file).ask(action, subject)
    except ScenarioError as error:
        raise click.ClickException(str(error)) from None
