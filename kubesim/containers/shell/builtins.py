"""Shell built-ins: commands that run in the shell itself because they change its state."""

import re
from collections.abc import Sequence
from functools import partial

from kubesim.containers.program import ERR, OUT, Program, Signal, Until, Write
from kubesim.containers.shell.conditions import ConditionError, evaluate_test
from kubesim.containers.shell.errors import NotSimulatedError, ScriptError
from kubesim.containers.shell.fields import WORDS_MAX
from kubesim.containers.shell.files import PATH_LENGTH_MAX
from kubesim.containers.shell.processes import OF_SIGNAL, Exit, LoopControl, Process, Return, format_job
from kubesim.containers.shell.shell import NOT_FOUND, Shell, Tool
from kubesim.containers.shell.shell_options import set_options
from kubesim.containers.shell.tools import flags_of, ignore_options, options_of, without_arguments
from kubesim.containers.shell.work import SCANNED_BYTES_PER_STEP
from kubesim.containers.supplied_code import SkippedCode

SIGNALS = {
    "HUP": 1, "INT": 2, "QUIT": 3, "ABRT": 6, "KILL": 9, "USR1": 10, "SEGV": 11, "USR2": 12, "PIPE": 13, "ALRM": 14,
    "TERM": 15, "CHLD": 17, "CONT": 18, "STOP": 19, "TSTP": 20, "WINCH": 28,
}  # fmt: skip
ENDING = (1, 2, 3, 6, 9, 10, 12, 13, 14, 15)  # Signals that terminate a process that has no handler.


def cd(shell: Shell, words: Sequence[str]) -> Program:
    """Changes the directory; `cd -` goes back."""
    word = next(iter(flags_of(words, "LP")[1]), shell.home())
    path = shell.path(shell.variables.get("OLDPWD", shell.directory) if word == "-" else word)
    may_be_there = shell.unknown and len(path) <= PATH_LENGTH_MAX and shell.files.may_be_there(path)
    if not shell.files.is_directory(path) and not may_be_there:
        why = "Not a directory" if shell.files.exists(path) else "No such file or directory"
        yield shell.complaint(f"cd: can't cd to {word}: {why}")
        return 1
    if word == "-":
        yield Write(OUT, f"{path}\n".encode())
    shell.variables["OLDPWD"] = shell.directory
    shell.directory = path
    return 0


def leave(kind: type[Exit | Return], shell: Shell, words: Sequence[str]) -> Program:
    """`exit CODE`, `return CODE`."""
    yield from ()
    raise kind(_number(words, shell.code) % 256)


def _number(words: Sequence[str], otherwise: int) -> int:
    """The optional argument of `exit`, `shift` and similar built-ins."""
    if words and not re.fullmatch(r"-?\d{1,18}", words[0]):
        raise ScriptError(f"Illegal number: {words[0]}")
    return int(words[0]) if words else otherwise


def skip(_shell: Shell, words: Sequence[str], *, continues: bool) -> Program:
    """`break N` leaves N loops; `continue N` starts the next iteration of the Nth enclosing loop."""
    yield from ()
    raise LoopControl(depth=_number(words, 1), continues=continues)


def export(shell: Shell, words: Sequence[str]) -> Program:
    """Exports variables to child processes, or lists the exported ones."""
    letters, words = flags_of(words, "np")
    if not words:
        for name in sorted(shell.exported):
            yield Write(OUT, f"export {name}='{shell.variables.get(name, '')}'\n".encode())
    for word in words:
        name, sign, value = word.partition("=")
        if not re.fullmatch(r"[A-Za-z_]\w*", name):
            yield shell.complaint(f"export: {name}: bad variable name")
            return 1
        if sign:
            shell.variables[name] = value
        if "n" in letters:
            shell.exported.pop(name, None)
        else:
            shell.exported[name] = None
    return 0


def local(shell: Shell, words: Sequence[str], *, is_read_only: bool = False) -> Program:
    """`local a=1`, `declare` and `readonly`: sets variables."""
    yield from ()
    letters, words = flags_of(words, "arxAgilnu")
    ignore_options(shell, "declare", letters, *"Agilnu")
    if not words:
        raise NotSimulatedError("listing the variables", "Use `set` or `env`.")
    for word in words:
        name, sign, value = word.partition("=")
        if sign:
            shell.variables[name] = value
        elif name not in shell.arrays:
            shell.variables.setdefault(name, "")
    names = dict.fromkeys(word.partition("=")[0] for word in words)
    if "x" in letters:
        shell.exported |= names
    if is_read_only or ("r" in letters and not shell.is_in_function):
        shell.constants = shell.constants.union(names)
    return 0


def unset(shell: Shell, words: Sequence[str]) -> Program:
    """Removes variables and functions."""
    yield from ()
    letters, words = flags_of(words, "fv")
    for word in words:
        if "[" in word:
            raise NotSimulatedError("removing an item of an array")
        shell.variables.pop(word, None)
        shell.exported.pop(word, None)
        shell.arrays.pop(word, None)
        if "f" in letters:
            shell.functions.pop(word, None)
    return 0


def read(shell: Shell, words: Sequence[str]) -> Program:
    """Reads a line into variables, splitting it at whitespace or $IFS; supports `-p PROMPT`, `-r` and `-a ARRAY`."""
    options = options_of(words, "ersa:p:d:n:t:u:")
    ignore_options(shell, "read", options, *"dntu")
    names = options.words
    array = options.get("a")
    if "p" in options and shell.is_terminal:
        yield Write(ERR, options.get("p").encode())
    line = yield from shell.read_line()
    text = line.decode(errors="replace").rstrip("\n")
    between = shell.variables.get("IFS")
    if "r" not in options:
        text = "\\".join(part.replace("\\", "") for part in text.split("\\\\"))
    count = WORDS_MAX if array else len(names or [""]) - 1
    if between is not None and between.strip():
        parts = re.split(f"[{re.escape(''.join(sorted(set(between))))}]", text, maxsplit=count) if count else [text]
    else:
        parts = [text] if between == "" else text.strip().split(None, count)
    if len(parts) > WORDS_MAX:
        yield from shell.work.run_out_of_memory()
    shell.work.add(len(parts) + len(text) // SCANNED_BYTES_PER_STEP)
    if array:
        shell.arrays[array] = parts
    for index, name in enumerate([] if array else names or ["REPLY"]):
        shell.variables[name] = parts[index] if index < len(parts) else ""
    return 0 if line.endswith(b"\n") else 1


def set_(shell: Shell, words: Sequence[str]) -> Program:
    """`set -euo pipefail`, `set -- a b`. Without arguments, lists the variables."""
    if not words:
        for name, value in sorted(shell.variables.items()):
            yield Write(OUT, f"{name}='{value}'\n".encode())
    rest = set_options(shell, words)[1]
    if rest or "--" in words:
        shell.arguments = rest
    return 0


def let(shell: Shell, words: Sequence[str]) -> Program:
    """`let x=3+4`."""
    value = 0
    for word in words:
        value = shell.calculate(word)
        yield from shell.work.spend(1)
    return int(not value)


def trap(shell: Shell, words: Sequence[str]) -> Program:
    """`trap 'echo bye' EXIT`: registers a handler. See `sigterm.py` for how signals terminate process 1."""
    yield from ()
    words = options_of(words, "", leading=True).words
    if not words:
        raise NotSimulatedError("listing the traps")
    for signal in words[1:]:
        if signal in ("DEBUG", "ERR", "RETURN"):
            shell.notice(f"trap: the condition {signal}", "its handler never runs")
        shell.traps["EXIT" if signal.upper() in ("0", "EXIT") else signal] = "" if words[0] == "-" else words[0]
    return 0


# -- background jobs ------------------------------------------------------------------------------------


def job_of(shell: Shell, word: str) -> Process | None:
    """Resolves `%1`, `%%` or a PID to a job's process."""
    if word in ("%%", "%+", "%"):
        return shell.jobs[-1].process if shell.jobs else None
    number = word.removeprefix("%")
    of_job = word.startswith("%")
    found = (job.process for job in shell.jobs if str(job.number if of_job else job.process.pid) == number)
    return next(found, None if of_job else shell.processes.find(int(word)) if word.isdigit() else None)


def _lookup_steps(shell: Shell) -> int:
    return 1 + (len(shell.jobs) + len(shell.processes.running)) // 4


def wait(shell: Shell, words: Sequence[str]) -> Program:
    """Waits for all background jobs, or for the given ones. With `-n`, waits for the next one to exit."""
    letters, named = flags_of(words, "n")
    processes = yield from shell.work.map(partial(job_of, shell), named, _lookup_steps(shell))
    found = dict(zip(named, processes, strict=True))
    if unknown := [word for word, process in found.items() if process is None]:
        yield shell.complaint(f"wait: {unknown[0]}: not a child of this shell")
        return NOT_FOUND
    waited = [process for process in found.values() if process is not None] or [job.process for job in shell.jobs]
    if letters:
        yield Until(lambda: any(process.code is not None for process in waited) or not waited)
    else:
        yield Until(lambda: all(process.code is not None for process in waited))
    ended = [process for process in waited if process.code is not None]
    pids = {process.pid for process in ended}
    shell.jobs = [job for job in shell.jobs if job.process.pid not in pids]
    return (ended[-1].code or 0) if ended and words else 0


def jobs(shell: Shell, words: Sequence[str]) -> Program:
    """Lists background jobs."""
    only_pids = without_arguments(words, "p")
    for job in shell.jobs:
        text = f"{job.process.pid}\n" if only_pids else format_job(job, is_current=job is shell.jobs[-1])
        yield Write(OUT, text.encode())
    shell.jobs = [job for job in shell.jobs if job.process.code is None]
    return 0


def fg(shell: Shell, words: Sequence[str]) -> Program:
    """Waits for a background job in the foreground, where Ctrl-C terminates it."""
    words = flags_of(words)[1]
    process = job_of(shell, words[0] if words else "%%")
    if process is None:
        yield shell.complaint(f"fg: {words[0] if words else 'current'}: no such job")
        return 1
    yield Write(OUT, f"{process.text}\n".encode())
    shell.jobs = [job for job in shell.jobs if job.process is not process]
    return (yield from shell.wait_for([process]))[0]


def kill(shell: Shell, words: Sequence[str]) -> Program:
    """`kill 1`, `kill -9 %1`, `kill -s HUP 1`, `kill -l`."""
    number = SIGNALS["TERM"]
    rest = list(words)
    if rest and rest[0] == "-l":
        yield Write(OUT, "".join(f"{value:2}) {name}\n" for name, value in SIGNALS.items()).encode())
        return 0
    if rest and rest[0].startswith("-"):
        name = rest.pop(0)[1:]
        if name in ("s", "n") and rest:
            name = rest.pop(0)
        found = SIGNALS.get(name.upper().removeprefix("SIG"), int(name) if name.isdigit() else None)
        if found is None:
            raise NotSimulatedError(f"the signal or option -{name}", "`kill -l` lists the signals.")
        number = found
    if not rest:
        yield shell.complaint("you need to specify whom to kill")
        return 1
    code = 0
    for word in rest:
        yield from shell.work.spend(_lookup_steps(shell))
        code = (yield from _signal(shell, word, number)) or code
    return code


def _signal(shell: Shell, word: str, number: int) -> Program:
    """Sends a signal to a process, process 1 or the shell itself."""
    process = job_of(shell, word)
    if process is not None:
        if number in ENDING:
            process.end(OF_SIGNAL + number)
        elif number in (SIGNALS["STOP"], SIGNALS["TSTP"]):
            raise NotSimulatedError("stopping a process")
    elif word == str(shell.pid) and number in ENDING:
        raise Exit(OF_SIGNAL + number)
    elif word == "1" or any(word == str(each.pid) for each in shell.environment.running()):
        if number:
            yield Signal(number, int(word))
    elif word != str(shell.pid):
        yield shell.complaint(f"can't kill pid {word}: {'No such process' if word.isdigit() else 'invalid number'}")
        return 1
    return 0


# -- other built-ins ------------------------------------------------------------------------------------


def source(shell: Shell, words: Sequence[str]) -> Program:
    """`. FILE`: runs a script in the current shell."""
    data = shell.files.read(shell.path(words[0])) if words else None
    if data is None:
        if words and shell.unknown and shell.files.may_be_there(path := shell.path(words[0])):
            # Without the sourced file the script cannot be simulated, so it is treated as an unknown program.
            shell.skip(SkippedCode("the script sources a file whose content is unknown, so the rest of it is skipped"))
            raise Exit((yield from shell.run_words([path], is_last=True)))
        name = words[0] if words else ""
        yield shell.complaint(f"can't open '{name}': No such file or directory")
        if shell.is_bash:
            return 1
        raise Exit(2)
    arguments = shell.arguments
    shell.arguments = list(words[1:]) or arguments
    try:
        return (yield from shell.body((yield from shell.parse(data.decode(errors="replace")))))
    except Return as leaving:
        return leaving.code
    finally:
        shell.arguments = arguments


def type_(shell: Shell, words: Sequence[str]) -> Program:
    """Prints what each command name resolves to."""
    code = 0
    for word in flags_of(words)[1]:
        yield from shell.visit_file()
        if word in shell.aliases:
            said = f"{word} is an alias for {shell.aliases[word]}"
        elif word in shell.functions:
            said = f"{word} is a function"
        elif word in BUILTINS:
            said = f"{word} is a shell builtin"
        elif path := shell.programs.where(shell, word):
            said = f"{word} is {path}"
        else:
            said = f"{word}: not found"
            code = NOT_FOUND
        yield Write(OUT, f"{said}\n".encode())
    return code


def command(shell: Shell, words: Sequence[str]) -> Program:
    """`command -v NAME` prints a program's path; `command NAME …` runs it."""
    if words and not words[0].startswith("-"):
        return (yield from shell.run_words(words))
    for word in flags_of(words, "v")[1][:1]:
        own = word if word in BUILTINS or word in shell.functions else ""
        if found := own or shell.programs.where(shell, word):
            yield Write(OUT, f"{found}\n".encode())
            return 0
    return 1 if shell.is_bash else NOT_FOUND


def exec_(shell: Shell, words: Sequence[str]) -> Program:
    """Replaces the shell with a program. Only an interactive bash continues if the program is not found."""
    words = options_of(words, "", leading=True).words
    if not words:
        return 0
    if shell.programs.find(shell, words[0]) is None:
        yield shell.complaint(f"exec: {words[0]}: not found")
        if shell.is_bash and shell.is_interactive:
            return NOT_FOUND
        raise Exit(NOT_FOUND)
    raise Exit((yield from shell.run_words(words, is_last=True)))


def eval_(shell: Shell, words: Sequence[str]) -> Program:
    """Runs its arguments as a script."""
    return (yield from shell.body((yield from shell.parse(" ".join(words)))))


def alias(shell: Shell, words: Sequence[str]) -> Program:
    """Defines aliases (`alias k=kubectl`). Without arguments, lists them."""
    for word in flags_of(words, "p")[1] or shell.aliases:
        name, sign, value = word.partition("=")
        if sign:
            shell.aliases[name] = value
        elif name in shell.aliases:
            yield Write(OUT, f"alias {name}='{shell.aliases[name]}'\n".encode())
        else:
            yield shell.complaint(f"alias: {name} not found")
            return 1
    return 0


def unalias(shell: Shell, words: Sequence[str]) -> Program:
    """Removes an alias."""
    yield from ()
    for word in flags_of(words)[1]:
        shell.aliases.pop(word, None)
    return 0


def history(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the command history."""
    without_arguments(words)
    yield Write(OUT, "".join(f"{place:5}  {line}\n" for place, line in enumerate(shell.history, 1)).encode())
    return 0


def pwd(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the working directory."""
    path = shell.files.real(shell.directory) if "P" in flags_of(words, "LP")[0] else shell.directory
    yield Write(OUT, f"{path}\n".encode())
    return 0


def true(_shell: Shell, _words: Sequence[str]) -> Program:
    """Exits with code 0."""
    yield from ()
    return 0


def complete(_shell: Shell, words: Sequence[str]) -> Program:
    """`complete -F FUNCTION NAME` has nothing to do, because kubectl and its aliases are always completed."""
    yield from ()
    options_of(words, "F:o:")
    return 0


def ignored(name: str, shell: Shell, _words: Sequence[str]) -> Program:
    """A built-in that changes a setting which kubesim does not have."""
    yield from ()
    shell.notice(f"{shell.name}: the built-in {name}", "it has no effect")
    return 0


def unsupported(_shell: Shell, _words: Sequence[str]) -> Program:
    """A built-in whose result kubesim cannot compute."""
    yield from ()
    raise NotSimulatedError("this built-in")


def of_bash(name: str, builtin: Tool, shell: Shell, words: Sequence[str]) -> Program:
    """A built-in that dash lacks."""
    shell.uses_bash_feature(f"`{name}`", is_in_ash=name in ("let", "source"))
    return builtin(shell, words)


def false(_shell: Shell, _words: Sequence[str]) -> Program:
    """Exits with code 1."""
    yield from ()
    return 1


def shift(shell: Shell, words: Sequence[str]) -> Program:
    """Drops the first arguments."""
    yield from ()
    count = _number(words, 1)
    if not 0 <= count <= len(shell.arguments):
        return 1
    shell.arguments = shell.arguments[count:]
    shell.work.add(len(shell.arguments) // 128)
    return 0


def test(shell: Shell, words: Sequence[str]) -> Program:
    """Evaluates a condition."""
    try:
        return int(not evaluate_test(words, shell))
    except ConditionError as error:
        yield shell.complaint(str(error))
        return 2


def bracket(shell: Shell, words: Sequence[str]) -> Program:
    """`[ … ]`."""
    if not words or words[-1] != "]":
        yield shell.complaint("missing ]")
        return 2
    return (yield from test(shell, words[:-1]))


BUILTINS: dict[str, Tool] = {
    ".": source, ":": true, "[": bracket, "alias": alias, "break": partial(skip, continues=False), "cd": cd,
    "command": command, "complete": complete, "continue": partial(skip, continues=True), "eval": eval_, "exec": exec_,
    "exit": partial(leave, Exit), "export": export, "false": false, "fg": fg, "history": history, "jobs": jobs,
    "kill": kill, "local": local, "pwd": pwd, "read": read, "readonly": partial(local, is_read_only=True),
    "return": partial(leave, Return), "set": set_, "shift": shift, "test": test, "trap": trap, "true": true,
    "type": type_, "unalias": unalias, "unset": unset, "wait": wait,
    **{
        name: partial(of_bash, name, builtin)
        for name, builtin in {"declare": local, "let": let, "source": source, "typeset": local}.items()
    },
    **{name: partial(ignored, name) for name in ("bind", "disown", "shopt", "ulimit", "umask")},
    **dict.fromkeys(
        ("bg", "builtin", "caller", "compgen", "dirs", "enable", "fc", "getopts", "hash", "help", "logout", "mapfile",
         "popd", "pushd", "readarray", "suspend", "times"),
        unsupported,
    ),
}  # fmt: skip
