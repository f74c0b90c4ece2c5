"""`kubesim` in the terminal of the browser version: the commands that query a running cluster.

These commands call `ask` and block for the response, which the browser's single thread cannot do. So the first request
without a stored response aborts the command, and `kubesim.site.browser.terminal` runs it again with that response.
"""

import json
import os
from collections.abc import Mapping, Sequence
from contextlib import chdir, redirect_stderr, redirect_stdout
from contextvars import copy_context
from functools import partial
from io import BytesIO, TextIOWrapper
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from kubesim.api.stored import Object
from kubesim.cli.main import BAD_INPUT, kubesim
from kubesim.serve.control.client import IN_PROCESS
from kubesim.serve.profiles.profile import DEFAULT_NAME, Profile, Settings
from kubesim.site.browser import opening, tab
from kubesim.site.browser.journal import Attempt

HERE = (
    "why", "explain-schedule", "trace-packet", "proxy", "etcd get", "node", "component stop", "component start", "ssh",
    "image", "registry", "addons", "compose", "pause", "resume", "unpause", "step", "speed", "clock",
)  # fmt: skip
OF_OTHER_RUNS = ("--context", "--scenario", "--trace", "--data-dir")
ON_THE_PAGE = {
    "dashboard": "the dashboard is on this page",
    "exercise": (
        'the Instructions panel shows the goals, which are checked automatically, and the hints; "Reset" is at the top'
    ),
    "course": 'the Instructions panel links to the next step, and "Library" lists all steps',
    "run": '"Library" at the top has every lesson',
    "manual": 'select "kubesim" at the top, and then "Manual"',
}


class UnansweredError(Exception):
    """Aborts an attempt. The arguments are the method, path and body of its unanswered request."""


def attempt(
    words: Sequence[str], answers: Sequence[Object], files: Mapping[str, str], folder: str, columns: int
) -> Attempt:
    """Runs a command in `folder` with the given files (absolute paths). Its first requests get `answers`."""
    line = f"{' '.join(words)} "
    listed = f"Commands in the browser version: {', '.join(HERE)}. Each has --help.\n"
    if not words or words[0] in ("-h", "--help", "help"):
        return Attempt(out=listed)
    if not any(line.startswith(f"{each} ") for each in HERE) or line.startswith("node join "):
        why = ON_THE_PAGE.get(words[0])
        return Attempt(
            err=f"Error: {why}\n" if why else f"Error: this command is not available in the browser. {listed}",
            code=BAD_INPUT,
        )
    for option in OF_OTHER_RUNS:
        if any(word.startswith(option) for word in words):
            return Attempt(err=f"Error: {option} is not available in the browser\n", code=BAD_INPUT)
    left = list(answers)

    def ask(method: str, path: str, body: Object) -> Object:
        if not left:
            raise UnansweredError(method, path, json.loads(json.dumps(body)))
        return dict(json.loads(json.dumps(left.pop(0))))  # A copy, with lists for tuples as over HTTP.

    with TemporaryDirectory() as root:
        Profile(Path(root)).save(Settings())
        for path, text in {**files, f"{folder}/.here": ""}.items():
            Path(root + path).parent.mkdir(parents=True, exist_ok=True)
            Path(root + path).write_text(text, "utf-8")
        (context := copy_context()).run(IN_PROCESS.set, ask)
        environment = {"KUBESIM_HOME": root, "KUBESIM_PROFILE": DEFAULT_NAME, "COLUMNS": str(columns)}
        with chdir(root + folder):
            return context.run(invoke_command, words, environment)


def invoke_command(words: Sequence[str], environment: Mapping[str, str]) -> Attempt:
    """Returns a command's output, or its first unanswered request."""
    out, err = (TextIOWrapper(BytesIO(), "utf-8") for _ in range(2))
    before = dict(os.environ)
    os.environ.update(environment)
    try:
        with redirect_stdout(out), redirect_stderr(err):
            code = kubesim.main(words, "kubesim", standalone_mode=False) or 0
    except UnansweredError as asked:
        return Attempt(asked.args)
    except click.ClickException as error:
        begins = "" if isinstance(error, click.exceptions.NoArgsIsHelpError) else "Error: "
        return Attempt(err=f"{begins}{error.format_message()}\n", code=BAD_INPUT)
    finally:
        os.environ.clear()
        os.environ.update(before)
    out.seek(0)
    err.seek(0)
    return Attempt(out=out.read(), err=err.read(), code=code)


# The entry points of the browser version, which web/page/site/loading.js imports.
open_tab = partial(tab.open_tab, attempt)
open_file = opening.open_file
record_link = tab.record_link
