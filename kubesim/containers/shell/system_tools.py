"""Tools that inspect the system and its processes, and wrappers such as env, timeout, nohup, watch and chroot.

A container sees process 1 and the processes of the session. As on a real node, `free` and `df` report the node's
values; the container's limits are in /sys/fs/cgroup. The output follows busybox.
"""

import re
from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from kubesim.containers.behaviour import Behaviour
from kubesim.containers.commands import stress_options, with_stress
from kubesim.containers.environment import VARIABLE, ProcessInfo
from kubesim.containers.program import ERR, OUT, Program, ResourceUse, Sleep, Until, Write
from kubesim.containers.shell.builtins import SIGNALS, kill
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.file_tools import format_size, name_of
from kubesim.containers.shell.files import NO_SUCH, mount_table
from kubesim.containers.shell.processes import OF_SIGNAL
from kubesim.containers.shell.tools import (
    Input,
    Result,
    Shell,
    ToolError,
    all_plain,
    check_size,
    flags_of,
    ignore_options,
    is_gnu,
    now,
    number_of,
    options_of,
    print_result,
    seconds_of,
    without_arguments,
)
from kubesim.containers.shell.unlisted import NODE_IMAGE, NODE_PROCESSES, is_node

MEMORY_KIB = 4028492
DISK_KIB = 61255492
DISK_USED_KIB = 9188324
SETTINGS = "/proc/sys/"
TIMED_OUT = 124
STRESS_OPTIONS = ("c", "cpu", "m", "q", "t", "timeout", "v", "verbose", "vm", "vm-bytes", "vm-hang", "vm-keep")


# -- running other programs -----------------------------------------------------------------------------


def env(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the environment, or runs a command in a modified one: `env A=b CMD`, `env -i CMD`, `env -u A CMD`."""
    options = options_of(
        [word if word != "-" else "-i" for word in words], "iu:", "ignore-environment unset=", leading=True
    )
    found = {} if "i" in options or "ignore-environment" in options else shell.environment_variables()
    for name in options.all("u", "unset"):
        found.pop(name, None)
    rest = options.words
    while rest and "=" in rest[0]:
        name, _, value = rest.pop(0).partition("=")
        found[name] = value
    if not rest:
        yield Write(OUT, "".join(f"{name}={value}\n" for name, value in found.items()).encode())
        return 0
    if shell.programs.find(shell, rest[0]) is None:
        raise ToolError(
            f"can't execute '{rest[0]}': {NO_SUCH}" if not is_gnu(shell) else f"'{rest[0]}': {NO_SUCH}", 127
        )
    before = shell.variables, shell.exported
    shell.variables = found
    shell.exported = dict.fromkeys(found)
    try:
        return (yield from shell.run_program(rest))
    finally:
        shell.variables, shell.exported = before


def getconf(_: Shell, words: Sequence[str]) -> Result:
    """Prints a system configuration value, consistent with `nproc` and /proc/meminfo."""
    known = {"PAGE_SIZE": 4096, "PAGESIZE": 4096, "_PHYS_PAGES": 1007123, "_AVPHYS_PAGES": 402849, "LONG_BIT": 64}
    known |= {"_NPROCESSORS_ONLN": 2, "_NPROCESSORS_CONF": 2, "CLK_TCK": 100}
    name = " ".join(words)
    if name not in known:
        raise NotSimulatedError(f"the value of {name}")
    return Result(f"{known[name]}\n")


def printenv(shell: Shell, words: Sequence[str]) -> Result:
    """The environment, or the values of the variables that are named."""
    known = shell.environment_variables()
    words = flags_of(words)[1]
    if not words:
        return Result("".join(f"{name}={value}\n" for name, value in known.items()))
    found = [known[word] for word in words if word in known]
    check_size(sum(map(len, found)))
    return Result("".join(f"{value}\n" for value in found), code=int(len(found) < len(words)))


def timeout(shell: Shell, words: Sequence[str]) -> Program:
    """`timeout 5 CMD`, `timeout -s KILL 5 CMD`: terminates a command that exceeds the time limit."""
    options = options_of(words, "s:k:t:v", "signal= kill-after= preserve-status foreground", leading=True)
    limit, *command = [options.get("t")] * ("t" in options) + options.words or [""]
    seconds = seconds_of(limit)
    if seconds is None or not command:
        raise ToolError(f"invalid number '{limit}'" if limit else "missing operand", 125)
    name = options.get("s", options.get("signal", "TERM")).upper().removeprefix("SIG")
    number = SIGNALS.get(name, int(name) if name.isdigit() else SIGNALS["TERM"])
    started = shell.start_program(command)
    clock = shell.processes.start(_clock(seconds), {}, "")
    try:
        yield Until(lambda: started.code is not None or clock.code is not None)
    finally:
        clock.end(0)
        late = started.code is None
        started.end(OF_SIGNAL + number)
    if (
        late
        and number != SIGNALS["KILL"]
        and not (shell.base not in ("debian", "redhat") or "preserve-status" in options)
    ):
        return TIMED_OUT
    return started.code or 0


def _clock(seconds: float) -> Program:
    yield Sleep(seconds or None)
    return 0


def run_wrapped(letters: str, shell: Shell, words: Sequence[str]) -> Program:
    """`nohup CMD`, `nice -n 5 CMD`, `setsid CMD`: runs the command; the wrapper has no effect."""
    rest = options_of(words, letters, leading=True).words
    if not rest:
        raise ToolError("missing operand", 125)
    return (yield from shell.run_program(rest))


def su(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`su USER -c SCRIPT`, `gosu USER CMD`: requires root. The command still runs with root's permissions."""
    if shell.environment.user_id:
        raise ToolError("Authentication failure" if name == "su" else "operation not permitted")
    options = options_of(
        [word for word in words if word != "-"] if name == "su" else words, "c:lmps:", leading=name != "su"
    )
    user, *command = options.words or ["root"]
    if user.partition(":")[0] not in ("root", "0"):
        shell.notice(f"{name}: changing the user", "the command runs as root")
    if name == "su":
        command = ["sh", "-c", options.get("c")] if "c" in options else ["sh"]
    return (yield from shell.run_program(command or ["false"]))


def time(shell: Shell, words: Sequence[str]) -> Program:
    """Runs a command and prints how long it took."""
    began = shell.unix_ns()
    code = yield from shell.run_words(options_of(words, "p", leading=True).words or ["true"])
    seconds = (shell.unix_ns() - began) / 1e9
    minutes, rest = divmod(seconds, 60)
    form = (
        "\nreal\t{0}m{1:.3f}s\nuser\t0m0.001s\nsys\t0m0.001s\n"
        if shell.is_bash
        else ("real\t{0}m {1:.2f}s\nuser\t0m 0.00s\nsys\t0m 0.00s\n")
    )
    yield Write(ERR, form.format(int(minutes), rest).encode())
    return code


def watch(shell: Shell, words: Sequence[str]) -> Program:
    """Runs a command repeatedly: `watch -n 1 CMD`."""
    options = options_of(words, "n:dtx", "interval= differences no-title", leading=True)
    seconds = seconds_of(options.get("n", options.get("interval", "2"))) or 2.0
    command = " ".join(options.words)
    while True:
        title = f"Every {seconds:.1f}s: {command}"
        yield Write(OUT, f"\033[H\033[J{title:<40}{now(shell):%Y-%m-%d %H:%M:%S}\n\n".encode())
        yield from shell.run_words(["sh", "-c", command])
        yield Sleep(seconds)


def chroot(shell: Shell, words: Sequence[str]) -> Program:
    """`chroot DIRECTORY [PROGRAM…]`, as used with /host in `kubectl debug node/NODE`. Runs a shell by default."""
    words = options_of(words, "", leading=True).words
    if not words:
        raise ToolError("Usage: chroot NEWROOT [PROG ARGS]")
    root = shell.path(words[0]).rstrip("/")
    environment = shell.environment
    problem = "" if environment.user_id == 0 else "Operation not permitted"
    if not shell.files.is_directory(root or "/"):
        problem = NO_SUCH
    if problem:
        raise ToolError(f"can't change root directory to '{words[0]}': {problem}")
    files, shown = shell.files.below(root)
    programs = {path[len(root) :]: each for path, each in environment.programs.items() if path.startswith(f"{root}/")}
    inside = replace(
        environment,
        files=shown,
        mounts=(),
        read_only=tuple(each[len(root) :] for each in environment.read_only if f"{each}/".startswith(f"{root}/")),
        working_dir="/",
        image=NODE_IMAGE if programs else environment.image,
        row=None if programs else environment.row,
        programs=programs,
    )
    return (yield from shell.run_in(inside, files, words[1:] or ["sh"]))


def sleep(_shell: Shell, words: Sequence[str]) -> Program:
    """Sleeps in virtual time."""
    if any(word in ("infinity", "inf") for word in words):
        yield Sleep(None)
    total = 0.0
    for word in words:
        seconds = seconds_of(word)
        if seconds is None:
            raise ToolError(f"invalid number '{word}'")
        total += seconds
    if not words:
        raise ToolError("missing operand")
    yield Sleep(total)
    return 0


def stress(shell: Shell, words: Sequence[str]) -> Program:
    """Keeps cores busy and holds memory: `stress --cpu 2 --vm 1 --vm-bytes 200M --timeout 60`."""
    given = stress_options(tuple(words))
    ignore_options(shell, "stress", given, *(name for name in given if name not in STRESS_OPTIONS))
    asked = with_stress("stress", ("stress", *words), Behaviour())
    yield Write(OUT, f"stress: info: [{shell.pid}] dispatching hogs\n".encode())
    seconds = 0
    while asked.run_seconds is None or seconds < asked.run_seconds:
        yield Sleep(1.0)
        seconds += 1
        yield ResourceUse(asked.cpu_milli / 1000, asked.usage_at(seconds)[1])
    yield ResourceUse(0.0, 0)
    yield Write(OUT, f"stress: info: [{shell.pid}] successful run completed in {seconds}s\n".encode())
    return 0


def envsubst(shell: Shell, words: Sequence[str]) -> Program:
    """Substitutes variables in standard input: all of them, or those named in the argument."""
    words = flags_of(words)[1]
    source = Input(shell, "envsubst", ())
    known = shell.environment_variables()
    named = {braced or bare for braced, bare in VARIABLE.findall(words[0])} if words else None
    while lines := (yield from source.lines()):
        text = b"".join(lines).decode(errors="replace")
        place = 0
        for match in VARIABLE.finditer(text):
            name = match[1] or match[2]
            value = known.get(name, "") if named is None or name in named else match[0]
            yield Write(OUT, (text[place : match.start()] + value).encode())
            place = match.end()
        yield Write(OUT, text[place:].encode())
    return 0


# -- host and user identity -----------------------------------------------------------------------------


def hostname(shell: Shell, words: Sequence[str]) -> Result:
    """Prints the Pod's hostname; with -f its fully qualified name under its Service, with -i its IP address."""
    environment = shell.environment
    letters = without_arguments(words, "Idfis", fqdn="f", ip_address="i", short="s")
    if "i" in letters.lower():
        return Result(f"{environment.pod_ip}\n")
    if "d" in letters:
        return Result(f"{environment.domain}\n" if environment.domain else "")
    is_full = environment.domain and "f" in letters
    return Result(f"{environment.hostname}.{environment.domain}\n" if is_full else f"{environment.hostname}\n")


def id_(shell: Shell, words: Sequence[str]) -> Result:
    """Prints the current user and groups."""
    letters, others = flags_of(words, "Ggnru")
    user = shell.environment.user_id
    group = shell.environment.group_id
    if others and others[0] != name_of(shell, user):
        raise NotSimulatedError("showing another user")
    groups = sorted({group, *shell.environment.groups})
    if letters:
        numbers = groups if "G" in letters else [group if "g" in letters else user]
        table = "passwd" if "u" in letters else "group"
        return Result(f"{' '.join(name_of(shell, each, table) if 'n' in letters else str(each) for each in numbers)}\n")
    names = [(user, "passwd"), (group, "group"), *((each, "group") for each in groups)]
    shown = [
        f"{number}({name})" if (name := name_of(shell, number, table)) != str(number) else name
        for number, table in names
    ]
    return Result(f"uid={shown[0]} gid={shown[1]} groups={','.join(shown[2:])}\n")


def whoami(shell: Shell, words: Sequence[str]) -> Result:
    """The user's name."""
    without_arguments(words)
    name = name_of(shell, shell.environment.user_id, otherwise="?")
    if name == "?":
        raise ToolError(f"unknown uid {shell.environment.user_id}")
    return Result(f"{name}\n")


def uname(shell: Shell, words: Sequence[str]) -> Result:
    """Prints information about the kernel."""
    parts = {
        "s": "Linux",
        "n": shell.environment.hostname,
        "r": "6.8.0-kubesim",
        "v": "#1 SMP",
        "m": "x86_64",
        "o": "GNU/Linux",
    }
    letters = without_arguments(words, "amnorsv", all="a") or "s"
    if "a" in letters:
        return Result(f"Linux {parts['n']} {parts['r']} #1 SMP x86_64 GNU/Linux\n")
    return Result(" ".join(parts[letter] for letter in parts if letter in letters) + "\n")


# -- processes ------------------------------------------------------------------------------------------


def processes_of(shell: Shell, own: str) -> list[ProcessInfo]:
    """The visible processes: process 1, those of other containers and this session, and the caller."""
    user = name_of(shell, shell.environment.user_id)
    found = list(shell.environment.running()) or [ProcessInfo(1, user, shell.environment.main_command or "/pause")]
    if is_node(shell.environment):
        shell.processes.notice(NODE_PROCESSES)
    if not shell.is_last and all(each.pid != shell.pid for each in found):
        found.append(ProcessInfo(shell.pid, user, shell.name))
    found += [
        ProcessInfo(each.pid, user, each.text) for each in shell.processes.running if each.text and each.code is None
    ]
    shell.work.add(len(found))
    check_size(sum(len(each[2]) for each in found))
    return [*sorted(found), ProcessInfo(max(shell.pid, max(found).pid) + 1, user, own)]


def ps(shell: Shell, words: Sequence[str]) -> Result:
    """Lists the visible processes, including process 1 and those of this session."""
    letters = without_arguments(
        [word if "-" in word or not word.isalpha() else f"-{word}" for word in words], "Aaefuwx"
    )
    rows = processes_of(shell, " ".join(["ps", *words]))
    if not is_gnu(shell):
        return Result(
            "PID   USER     TIME  COMMAND\n" + "".join(f"{pid:5} {user:<8}  0:00 {text}\n" for pid, user, text in rows)
        )
    clock = f"{now(shell):%H:%M}"
    if "u" in letters:
        head = "USER         PID %CPU %MEM    VSZ   RSS TTY      STAT START   TIME COMMAND\n"
        return Result(
            head
            + "".join(
                f"{user:<8} {pid:>7}  0.0  0.1   4404  3200 ?        Ss   {clock}   0:00 {text}\n"
                for pid, user, text in rows
            )
        )
    if "f" in letters:
        head = "UID          PID    PPID  C STIME TTY          TIME CMD\n"
        return Result(
            head
            + "".join(f"{user:<8} {pid:>7} {0:>7}  0 {clock} ?        00:00:00 {text}\n" for pid, user, text in rows)
        )
    if any(word.isalpha() for word in words):  # BSD syntax.
        head = "    PID TTY      STAT   TIME COMMAND\n"
        return Result(head + "".join(f"{pid:>7} ?        Ss     0:00 {text}\n" for pid, _, text in rows))
    rows = rows if set(letters) & set("aeAx") else rows[1:]
    head = "    PID TTY          TIME CMD\n"
    return Result(
        head + "".join(f"{pid:>7} ?        00:00:00 {text.split()[0].rpartition('/')[2]}\n" for pid, user, text in rows)
    )


def top(shell: Shell, words: Sequence[str]) -> Program:
    """Lists the running processes, repeatedly unless -n or -b is given."""
    options = options_of(words, "bn:d:")
    rounds = number_of(options.get("n"), "0")
    shell.notice("top: the use of CPU and memory", "the numbers are placeholders, and `kubectl top` has the real ones")
    number = 0
    while True:
        rows = "".join(
            f"{pid:>5}     0 {user:<8} S     4404   0%   0   0% {text}\n"
            for pid, user, text in processes_of(shell, "top")
        )
        clear = "\033[H\033[J" if shell.is_terminal and rounds != 1 else ""
        yield Write(OUT, (
            f"{clear}Mem: {MEMORY_KIB // 5}K used, {MEMORY_KIB * 4 // 5}K free, 0K shrd, 0K buff, 0K cached\n"
            "CPU:   1% usr   1% sys   0% nic  98% idle   0% io   0% irq   0% sirq\n"
            f"Load average: 0.10 0.08 0.05 1/120 9\n  PID  PPID USER     STAT   VSZ %VSZ CPU %CPU COMMAND\n{rows}"
        ).encode())  # fmt: skip
        number += 1
        if number == (rounds or (0 if shell.is_terminal else 1)):
            return 0
        yield Sleep(seconds_of(options.get("d")) or 3.0)


def by_name(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`pkill NAME`, `killall NAME`, `pgrep NAME`, `pidof NAME`."""
    signals = [word for word in words[:1] if "kill" in name and re.fullmatch(r"-(\d+|[A-Z]{3,}\d?)", word)]
    letters, names = flags_of(words[len(signals) :], "f", full="f")
    if not names:
        raise ToolError("missing operand")
    if re.search(r"[][^$*+?|\\]", names[-1]):
        raise NotSimulatedError("a regular expression")
    found = [
        str(pid)
        for pid, user, text in processes_of(shell, "")
        if names[-1] in (text if letters else text.split(" ")[0])
    ]
    if name in ("pgrep", "pidof"):
        yield Write(
            OUT,
            (" ".join(found) + "\n" if name == "pidof" and found else "".join(f"{pid}\n" for pid in found)).encode(),
        )
        return int(not found)
    if not found:
        if name == "killall":
            yield Write(ERR, f"killall: {names[0]}: no process killed\n".encode())
        return 1
    return (yield from kill(shell, [*signals, *found]))


# -- the node -------------------------------------------------------------------------------------------


def df(shell: Shell, words: Sequence[str]) -> Result:
    """Prints the disk usage of the node and of the mounted file systems."""
    letters, paths = flags_of(words, "Phk", human_readable="h")
    rows = [("overlay", DISK_KIB, DISK_USED_KIB, "/"), ("tmpfs", 65536, 0, "/dev"), ("shm", 65536, 0, "/dev/shm")]
    for place in shell.environment.mounts:
        kind = shell.files.file_system(place)
        rows.append(
            ("tmpfs", MEMORY_KIB // 2, 0, place) if kind == "tmpfs" else ("/dev/vda1", DISK_KIB, DISK_USED_KIB, place)
        )
    if paths:
        rows = [
            max((row for row in rows if f"{at}/".startswith(f"{row[3].rstrip('/')}/")), key=lambda row: len(row[3]))
            for at in map(shell.path, paths)
        ]
    human_ = "h" in letters
    head = "Filesystem                Size      Used Available Use% Mounted on\n" if human_ else (
        "Filesystem           1K-blocks      Used Available Use% Mounted on\n"
    )  # fmt: skip
    lines = []
    for name, size, used, place in rows:
        cells = [format_size(each * 1024) if human_ else str(each) for each in (size, used, size - used)]
        width = 21 if human_ else 20
        lines.append(f"{name:<{width}} {cells[0]:>8} {cells[1]:>9} {cells[2]:>9} {used * 100 // size:>3}% {place}\n")
    return Result(head + "".join(lines))


def free(_shell: Shell, words: Sequence[str]) -> Result:
    """The node's memory."""
    letters = without_arguments(words, "ghkm", human="h")
    unit = {"m": 1 << 10, "g": 1 << 20}.get(letters[-1:], 1)
    total = MEMORY_KIB
    used = MEMORY_KIB // 5
    cached = MEMORY_KIB // 2
    row = [total, used, total - used - cached, 0, cached, total - used]
    cells = [f"{format_size(each * 1024)}i".replace("0i", "0") if "h" in letters else str(each // unit) for each in row]
    head = "".join(f"{name:>12}" for name in ("total", "used", "free", "shared", "buff/cache", "available"))
    return Result(f"      {head}\nMem:  {''.join(f'{cell:>12}' for cell in cells)}\nSwap: {0:>12}{0:>12}{0:>12}\n")


def uptime(shell: Shell, words: Sequence[str]) -> Result:
    """Prints a fixed uptime for the node."""
    without_arguments(words)
    shell.notice("uptime: the node's uptime and load", "the numbers are placeholders")
    return Result(f" {now(shell):%H:%M:%S} up 1 day,  0 users,  load average: 0.10, 0.08, 0.05\n")


def mount(shell: Shell, words: Sequence[str]) -> Result:
    """Lists the mounts; with `-t`, only file systems of that type."""
    options = options_of(words, "t:o:r", leading=False)
    if options.words and not shell.environment.is_privileged:
        raise ToolError("permission denied (are you root?)")
    if options.words:
        raise NotSimulatedError("mounting a file system")
    shown = [each for each in mount_table(shell.environment) if "t" not in options or each[2] == options.get("t")]
    return Result("".join(f"{source} on {place} type {kind} ({how},relatime)\n" for source, place, kind, how in shown))


def dmesg(shell: Shell, _: Sequence[str]) -> Result:
    """Only a privileged container may read the kernel's messages."""
    if not shell.environment.is_privileged:
        raise ToolError(
            "klogctl: Operation not permitted"
            if not is_gnu(shell)
            else "read kernel buffer failed: Operation not permitted"
        )
    raise NotSimulatedError("the kernel's log")


def sysctl(shell: Shell, words: Sequence[str]) -> Program:
    """`sysctl NAME`, `sysctl -n NAME`, `sysctl -w NAME=VALUE`: only a privileged container may change a setting."""
    out = ""
    err = ""
    letters, names = flags_of(words, "enqw", write="w")
    for name in names:
        yield from shell.visit_file()
        check_size(len(out))
        key, is_change, wanted = name.partition("=")
        path = SETTINGS + key.replace(".", "/")
        data = shell.files.read(path)
        if data is None:
            raise NotSimulatedError(f"the key {key}")
        problem = shell.files.write(path, data := f"{wanted}\n".encode()) if is_change else ""
        if problem:
            err += f"sysctl: error setting key '{key}': {problem}\n"
        else:
            value = data.decode().strip()
            out += f"{value}\n" if "n" in letters else f"{key.replace('/', '.')} = {value}\n"
    return (yield from print_result(Result(out, err, int(bool(err)))))


def which(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the paths of programs."""
    names = flags_of(words, "a")[1]
    found = yield from shell.work.map(partial(shell.programs.where, shell), names, shell.files.access_steps())
    return (yield from print_result(Result("".join(f"{path}\n" for path in found if path), code=int(not all(found)))))


def constant_output(text: str, _shell: Shell, words: Sequence[str]) -> Result:
    """A program without arguments that always prints the same text."""
    without_arguments(words)
    return Result(text)


SYSTEM_TOOLS = all_plain({
    "arch": partial(constant_output, "x86_64\n"),
    "clear": partial(constant_output, "\033[H\033[J"), "df": df, "dmesg": dmesg,
    "free": free, "getconf": getconf, "hostname": hostname, "id": id_, "mount": mount,
    "nproc": partial(constant_output, "2\n"), "printenv": printenv, "ps": ps,
    "sync": partial(constant_output, ""), "uname": uname, "uptime": uptime,
    "whoami": whoami,
})  # fmt: skip
SYSTEM_TOOLS |= {
    "chroot": chroot, "env": env, "nice": partial(run_wrapped, "n:"), "nohup": partial(run_wrapped, ""),
    "setsid": partial(run_wrapped, "w"), "sleep": sleep, "time": time, "timeout": timeout, "top": top, "watch": watch,
    "envsubst": envsubst, "sysctl": sysctl, "which": which, "stress": stress, "stress-ng": stress,
    **{name: partial(su, name) for name in ("gosu", "su", "su-exec")},
    **{name: partial(by_name, name) for name in ("killall", "pgrep", "pidof", "pkill")},
}  # fmt: skip
