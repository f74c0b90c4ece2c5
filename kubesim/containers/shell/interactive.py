"""A shell that reads its commands from standard input, with a prompt and a history on a terminal."""

from collections.abc import Generator
from functools import partial

from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.program import ERR, Effect, Interrupted, LineEditing, Program, Read, Write
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.processes import INTERRUPTED, TOO_DEEP, Exit, LoopControl, Return, format_job
from kubesim.containers.shell.shell import Shell

HISTORY_MAX = 1000


def read_commands(shell: Shell, prompt: bool) -> Program:
    """Reads lines and runs them until there are no more."""
    pending = ""
    shell.line = int(not prompt)
    shell.is_interactive = prompt
    while True:
        try:
            line = yield from (_typed(shell, "> " if pending else shell.prompt()) if prompt else shell.read_line())
            if not line:
                return shell.code
            pending += line.decode(errors="replace")
            if pending.endswith("\\\n"):
                continue
            try:
                body = yield from shell.parse(pending, is_partial=True)
            except ScriptError as error:
                if "end of file" in str(error) or "unterminated" in str(error):
                    continue
                raise
            shell.history += [pending.rstrip("\n")] if body else []
            del shell.history[:-HISTORY_MAX]
            pending = ""
            with shell.work.holding(shell.held_bytes):
                yield from shell.body(body)
        except Interrupted:
            pending, shell.code = "", INTERRUPTED
        except (ScriptError, TooComplexError, RecursionError) as error:
            yield from shell.report(ScriptError(TOO_DEEP) if isinstance(error, RecursionError) else error)
            pending, shell.code = "", 2
        except Return, LoopControl:
            pending = ""
        except Exit as leaving:
            if prompt and shell.is_bash:
                yield Write(ERR, b"exit\n")
            return leaving.code


def _typed(shell: Shell, prompt: str) -> Generator[Effect, bytes | None, bytes]:
    """Reads a line from the terminal."""
    is_on_screen = isinstance(shell.streams.get(ERR, ERR), int)  # The prompt of `bash 2> FILE` goes to that file.
    notes = shell.programs.take_notes() if is_on_screen else ""
    yield Write(ERR, _finished_jobs(shell) + (notes + prompt).encode())
    line = yield Read(editing=LineEditing(prompt, shell.history, partial(shell.programs.complete, shell)))
    if shell.streams.get(0, 0) == 0:
        shell.processes.begin_command()
    return line or b""


def _finished_jobs(shell: Shell) -> bytes:
    """Reports the finished jobs, as an interactive shell does, and removes them from the job list."""
    ended = [job for job in shell.jobs if job.process.code is not None]
    shell.jobs = [job for job in shell.jobs if job.process.code is None]
    return "".join(format_job(job, is_current=job is ended[-1]) for job in ended).encode()
