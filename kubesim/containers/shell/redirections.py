"""Redirections: `> FILE`, `2>&1`, `< FILE` and here-documents."""

from collections.abc import Sequence

from kubesim.containers.program import ERR, OUT, Program
from kubesim.containers.shell.expand import Variables, text_of
from kubesim.containers.shell.files import LOG_STREAMS
from kubesim.containers.shell.parse import Redirect
from kubesim.containers.shell.processes import OutputFile, Pipe

STREAMS = {"/dev/stdin": 0, "/dev/stdout": OUT, "/dev/stderr": ERR, **LOG_STREAMS}


def redirected(shell: Variables, program: Program, redirects: Sequence[Redirect]) -> Program:
    """Runs a program with `redirects` applied to its streams."""
    if not redirects:
        return (yield from program)
    before = dict(shell.streams)
    try:
        if code := (yield from redirect(shell, redirects)):
            program.close()
            return code
        return (yield from program)
    finally:
        shell.streams.clear()
        shell.streams.update(before)


def redirect(shell: Variables, redirects: Sequence[Redirect]) -> Program:
    """Applies redirections to the shell's streams; returns 1 if a file cannot be opened."""
    for number, sign, raw in redirects:
        if sign == "&":
            shell.streams[number] = shell.streams.get(int(raw), int(raw)) if raw.isdigit() else None
            continue
        word = yield from text_of(raw, shell)
        yield from shell.visit_file()
        if sign == "<<":
            shell.streams[number] = Pipe(word.encode())
            continue
        path = shell.path(word)
        problem = ""
        if shell.is_bash and path.startswith(("/dev/tcp/", "/dev/udp/")):
            shell.notice(f"{shell.name}: a connection through {path[:8]}", "use `nc` or `curl`")
            shell.skip_construct(f"a connection through {path[:8]}")
            return 1
        if path in STREAMS and (shell.pid == 1 or path not in LOG_STREAMS):
            shell.streams[number] = shell.streams.get(STREAMS[path], STREAMS[path])
        elif sign == "<":
            data, problem = shell.files.open(path)
            shell.streams[number] = Pipe(data, make=shell.files.device(path))
        else:
            problem = shell.files.write(path, b"", append=sign == ">>")
            shell.streams[number] = None if path == "/dev/null" else OutputFile(shell.files, path)
        if problem:
            verb = "open" if sign == "<" else "create"
            yield shell.complaint(f"can't {verb} {word}: {problem}")
            return 1
    return 0


def nothing(code: int) -> Program:
    """The program of a command that consists only of assignments and redirections."""
    yield from ()
    return code
