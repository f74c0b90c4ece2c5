"""File management tools: ls, stat, du, cp, mv, rm, ln, mkdir, touch, chmod, chown and others.

Their output follows busybox. Not supported: file timestamps, hard links.
"""

import posixpath
import re
import stat as modes
from collections.abc import Iterator, Sequence
from functools import partial
from random import Random

from kubesim.containers.environment import DIRECTORY, File, size_of
from kubesim.containers.program import OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.files import KIND, LISTING_STEPS, NAME_TOO_LONG, NO_SUCH, PATH_LENGTH_MAX, is_link
from kubesim.containers.shell.tools import (
    Result,
    Shell,
    Tool,
    ToolError,
    all_plain,
    check_size,
    flags_of,
    ignore_options,
    input_of,
    is_gnu,
    now,
    number_of,
    options_of,
    print_result,
)
from kubesim.containers.shell.work import BYTES_PER_STEP, Working

FOLDER_BYTES = 4096
ENTRY_STEPS = 30
NAME_LENGTH_MAX = 255
TABLE_BYTES_MAX = 1 << 15  # The limit for /etc/passwd and /etc/group.
PATHS_MAX = 50_000  # The limit for all arguments of `chmod -R` together.
CLAUSE = re.compile(r"([ugoa]*)([-+=])([rwxXst]*)")
SHIFTS = {"u": 6, "g": 3, "o": 0}
BITS = {"r": 4, "w": 2, "x": 1}
LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"


def name_of(shell: Shell, number: int, table: str = "passwd", otherwise: str = "") -> str:
    """Looks up a user name in /etc/passwd, or with "group" a group name. Falls back to the numeric ID."""
    lines = (shell.files.read(f"/etc/{table}") or b"")[:TABLE_BYTES_MAX].decode(errors="replace").splitlines()
    shell.work.add(len(lines) // 4)
    for line in lines:
        fields = line.split(":")
        if len(fields) > 2 and fields[2] == str(number):
            return fields[0]
    return otherwise or str(number)


def format_size(size: float) -> str:
    """Formats a size as `5.0M` or `12`."""
    for unit in ("", "K", "M", "G", "T"):
        if size < 1024 or unit == "T":
            return f"{size:.0f}" if not unit else f"{size:.1f}{unit}"
        size /= 1024
    return ""


# -- inspecting files -----------------------------------------------------------------------------------


def ls(shell: Shell, words: Sequence[str]) -> Program:
    """Lists names, one per line. -l adds mode, owner and size, -n shows numeric IDs, and -R recurses."""
    words = [word for word in words if not word.startswith("--color")]
    letters, paths = flags_of(words, "1AFRSadhlnprList", all="a", almost_all="A", human_readable="h", recursive="R")
    ignore_options(shell, "ls", letters, *"List")
    out = []
    err = []
    folders = []
    for path in paths or ["."]:
        yield from shell.visit_file()
        at = shell.path(path)
        follows = "l" not in letters or path.endswith("/")
        found = shell.files.status(at, follows=follows)
        if found is None and at != "/":
            err.append(f"ls: cannot access '{path}': {NO_SUCH}\n" if is_gnu(shell) else f"ls: {path}: {NO_SUCH}\n")
        elif "d" in letters or (is_link(found) and not follows) or not shell.files.is_directory(at):
            out.append(entry(shell, at, path, letters))
        else:
            folders.append(path)
    if out:
        yield Write(OUT, "".join(out).encode())
    yield from _list_directories(shell, folders, letters, has_titles=len(paths) > 1, has_printed=bool(out))
    return (yield from print_result(Result("", "".join(err), (2 if is_gnu(shell) else 1) if err else 0)))


def _list_directories(
    shell: Shell, folders: list[str], letters: str, *, has_titles: bool, has_printed: bool
) -> Working[None]:
    waiting = folders[::-1]
    while waiting:
        path = waiting.pop()
        yield from shell.work.spend(LISTING_STEPS + shell.files.access_steps())
        inside = yield from _inside(shell, path, letters)
        out = []
        children = []
        for name in inside:
            yield from shell.work.spend(ENTRY_STEPS)
            at = shell.path(f"{path}/{name}")
            out.append(entry(shell, at, name, letters))
            if "R" in letters and name not in (".", "..") and _is_own_folder(shell, at):
                children.append(f"{path.rstrip('/')}/{name}")
        waiting += reversed(children)
        has_titles |= bool(waiting)
        head = f"{chr(10) if has_printed else ''}{path}:\n" if has_titles else ""
        head += f"total {4 * len(inside)}\n" if "l" in letters or "n" in letters else ""
        if text := head + "".join(out):
            has_printed = True
            yield Write(OUT, text.encode())


def _inside(shell: Shell, path: str, letters: str) -> Working[list[str]]:
    """The entries of a directory that `ls` shows."""
    names = shell.files.entries(shell.path(path))
    if "a" not in letters and "A" not in letters:
        names = [name for name in names if not name.startswith(".")]
    if "S" in letters:
        found = yield from shell.work.map(
            lambda name: status_of(shell, shell.path(f"{path}/{name}")), names, ENTRY_STEPS
        )
        sizes = {name: size_of(file) for name, (file, _) in zip(names, found, strict=True)}
        names.sort(key=lambda name: -sizes[name])
    names = names[::-1] if "r" in letters else names
    return [".", "..", *names] if "a" in letters else names


def _is_own_folder(shell: Shell, path: str) -> bool:
    return shell.files.is_directory(path) and not is_link(shell.files.status(path, follows=False))


def entry(shell: Shell, path: str, name: str, letters: str) -> str:
    """One line of `ls`."""
    file, folder = status_of(shell, path)
    mark = (
        ("/" if folder else "*" if file.mode & 0o111 and not is_link(file) else "")
        if "F" in letters or "p" in letters
        else ""
    )
    if "l" not in letters and "n" not in letters:
        return f"{name}{mark}\n"
    user = str(file.user) if "n" in letters else name_of(shell, file.user)
    group = str(file.group) if "n" in letters else name_of(shell, file.group, "group")
    size = FOLDER_BYTES if folder else size_of(file)
    shown = format_size(size) if "h" in letters else str(size)
    target = f" -> {file.data.decode(errors='replace')}" if is_link(file) else mark
    mode = "c" + format_mode(file.mode, folder=False)[1:] if path in DEVICES else format_mode(file.mode, folder=folder)
    return f"{mode} {2 if folder else 1:>4} {user:<8} {group:<8} {shown:>9} {now(shell):%b %e %H:%M} {name}{target}\n"


DEVICES = ("/dev/null", "/dev/zero", "/dev/random", "/dev/urandom", "/dev/full", "/dev/tty")


def status_of(shell: Shell, path: str) -> tuple[File, bool]:
    """The metadata of an existing path, and whether it is a directory. Links are not followed."""
    file = shell.files.status(path, follows=False) or DIRECTORY
    return file, not is_link(file) and shell.files.is_directory(path)


def format_mode(mode: int, *, folder: bool) -> str:
    """Formats a mode as `drwxr-xr-x`."""
    return modes.filemode(mode if mode & KIND else mode | (modes.S_IFDIR if folder else modes.S_IFREG))


def stat(shell: Shell, words: Sequence[str]) -> Program:
    """`stat PATH`, `stat -c '%a %U' PATH`."""
    options = options_of(words, "c:L", "format= printf= dereference")
    template = options.get("c", options.get("format", options.get("printf")))
    out = ""
    err = ""
    for path in options.words:
        yield from shell.visit_file()
        at = shell.path(path)
        if "L" in options or "dereference" in options:
            at = shell.files.real(at)
        if shell.files.status(at, follows=False) is None and at != "/":
            err += f"stat: can't stat '{path}': {NO_SUCH}\n"
            continue
        file, folder = status_of(shell, at)
        user = name_of(shell, file.user, otherwise="UNKNOWN")
        group = name_of(shell, file.group, "group", "UNKNOWN")
        kind = (
            "directory"
            if folder
            else "symbolic link"
            if is_link(file)
            else ("regular file" if size_of(file) else "regular empty file")
        )
        size = FOLDER_BYTES if folder else size_of(file)
        mode = file.mode & ~KIND
        shown = format_mode(file.mode, folder=folder)
        moment = now(shell)
        known = {"a": f"{mode:o}", "A": shown, "F": kind, "g": file.group, "G": group, "n": path, "s": size,
                 "u": file.user, "U": user, "%": "%", "N": path, "h": 1}  # fmt: skip
        if template:
            check_size(len(out) + len(template) * max(len(path), 32))
            shell.work.add(len(template))
            signs = re.split(r"%(.)", template)
            if unknown := [each for each in signs[1::2] if each not in known]:
                raise NotSimulatedError(f"the format %{unknown[0]}")
            out += "".join(str(known[each]) if place % 2 else each for place, each in enumerate(signs))
            out += "\n" * ("printf" not in options)
            continue
        date = f"{moment:%Y-%m-%d %H:%M:%S}.000000000 +0000"
        out += (
            f"  File: {path}\n  Size: {size:<10}\tBlocks: {-(-size // 512):<10} IO Block: 4096   {kind}\n"
            f"Device: 30h/48d\tInode: 1048577     Links: 1\n"
            f"Access: ({mode:04o}/{shown})  Uid: ({file.user:>5}/{user:>8})   Gid: ({file.group:>5}/{group:>8})\n"
            f"Access: {date}\nModify: {date}\nChange: {date}\n"
        )
    return (yield from print_result(Result(out, err, 1 if err else 0)))


def walk_tree(shell: Shell, path: str, *, follows: bool = False) -> Working[list[str]]:
    """A path and everything below it. Symbolic links are not followed, except the path itself with `follows`."""
    found = []
    waiting = [path]
    while waiting:
        at = waiting.pop()
        found.append(at)
        yield from shell.work.spend(ENTRY_STEPS)
        if _is_own_folder(shell, shell.path(at)) or (follows and at == path):
            yield from shell.work.spend(LISTING_STEPS + shell.files.access_steps())
            waiting += (f"{at.rstrip('/')}/{name}" for name in reversed(shell.files.entries(shell.path(at))))
    return found


def du(shell: Shell, words: Sequence[str]) -> Program:
    """Prints disk usage, counted in blocks of 4 KiB."""
    options = options_of(words, "shakmd:x", "summarize human-readable max-depth=")
    out = ""
    depth = number_of(
        options.get("d", options.get("max-depth")),
        "0" if "s" in options or "summarize" in options else str(PATH_LENGTH_MAX),
    )

    def shown(kibibytes: int, path: str) -> str:
        size = format_size(kibibytes * 1024) if "h" in options or "human-readable" in options else str(kibibytes)
        return f"{kibibytes // 1024 if 'm' in options else size}\t{path}\n"

    for path in options.words or ["."]:
        yield from shell.visit_file()
        if not shell.files.exists(shell.path(path)):
            raise ToolError(f"{path}: {NO_SUCH}")
        sizes: dict[str, int] = {}
        for each in (yield from walk_tree(shell, path)):
            yield from shell.work.spend(ENTRY_STEPS)
            file, folder = status_of(shell, shell.path(each))
            blocks = 4 if folder else -(-size_of(file) // FOLDER_BYTES) * 4
            for parent in [each, *_parents(each, path)]:
                sizes[parent] = sizes.get(parent, 0) + blocks
        check_size(len(out))
        for each in reversed(sizes):
            yield from shell.work.spend(ENTRY_STEPS)
            is_shown = each == path or "a" in options or status_of(shell, shell.path(each))[1]
            if is_shown and each.removeprefix(path).strip("/").count("/") + (each != path) <= depth:
                out += shown(sizes[each], each)
    return (yield from print_result(Result(out)))


def _parents(path: str, top: str) -> Iterator[str]:
    while path != top:
        path = path.rpartition("/")[0]
        if len(path) <= len(top):
            path = top
        yield path


def path_tool(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`readlink -f`, `realpath`, `readlink` of a link."""
    letters, paths = flags_of(words, "fm", canonicalize="f")
    out = ""
    code = 0
    for path in paths:
        yield from shell.visit_file()
        file = shell.files.status(shell.path(path), follows=False)
        if name == "realpath" or letters:
            out += f"{shell.files.real(shell.path(path))}\n"
        elif is_link(file) and file is not None:
            out += f"{file.data.decode(errors='replace')}\n"
        else:
            code = 1
    return (yield from print_result(Result(out, code=code)))


def basename(_shell: Shell, words: Sequence[str]) -> Result:
    """The last part of a path."""
    words = options_of(words, "", leading=True).words
    name = posixpath.basename(words[0].rstrip("/")) if words else ""
    return Result(f"{name.removesuffix(words[1]) if len(words) > 1 and name != words[1] else name or '/'}\n")


def dirname(_shell: Shell, words: Sequence[str]) -> Result:
    """A path without its last part."""
    return Result("".join(f"{posixpath.dirname(word.rstrip('/')) or '.'}\n" for word in flags_of(words)[1]))


# -- modifying files ------------------------------------------------------------------------------------


def report_errors(name: str, problems: Sequence[tuple[str, str]]) -> Result:
    """Reports the error for each path that failed."""
    return Result("", "".join(f"{name}: {text.format(path)}\n" for path, text in problems), int(bool(problems)))


def rm(shell: Shell, words: Sequence[str]) -> Program:
    """Removes files and directories."""
    letters, paths = flags_of(words, "Rfrv", force="f", recursive="r", verbose="v")
    problems = []
    for path in paths:
        yield from shell.visit_file()
        at = shell.path(path)
        if shell.files.status(at, follows=False) is None:
            problems += [] if "f" in letters else [(path, f"can't remove '{{}}': {NO_SUCH}")]
        elif status_of(shell, at)[1] and "r" not in letters.lower():
            problems.append((path, "'{}' is a directory"))
        elif problem := shell.files.remove(at):
            problems.append((path, f"can't remove '{{}}': {problem}"))
    return (yield from print_result(report_errors("rm", problems)))


def rmdir(shell: Shell, words: Sequence[str]) -> Program:
    """Removes empty directories."""
    problems = []
    for path in flags_of(words)[1]:
        yield from shell.visit_file()
        problem = (
            "Directory not empty"
            if shell.files.entries(shell.path(path))
            else (shell.files.remove(shell.path(path)) if shell.files.is_directory(shell.path(path)) else NO_SUCH)
        )
        problems += [(path, f"'{{}}': {problem}")] if problem else []
    return (yield from print_result(report_errors("rmdir", problems)))


def mkdir(shell: Shell, words: Sequence[str]) -> Program:
    """Creates directories."""
    options = options_of(words, "pm:v", "parents mode=")
    parents = "p" in options or "parents" in options
    problems = []
    for path in options.words:
        yield from shell.visit_file()
        at = shell.path(path)
        problem = "" if parents or shell.files.is_directory(posixpath.dirname(at)) else NO_SUCH
        if shell.files.exists(at):
            problem = "" if parents else "File exists"
        elif not problem:
            problem = shell.files.make_directory(at)
            mode = changed_mode(options.get("m", options.get("mode", "755")), 0o755, folder=True)
            problem = problem or (shell.files.change(at, mode=mode) if mode != 0o755 else "")
        problems += [(path, f"can't create directory '{{}}': {problem}")] if problem else []
    return (yield from print_result(report_errors("mkdir", problems)))


def touch(shell: Shell, words: Sequence[str]) -> Program:
    """Creates empty files."""
    problems = list[tuple[str, str]]()
    options = options_of(words, "amt:d:r:h", "date=")
    ignore_options(shell, "touch", options, "d", "r", "t", "date")
    for path in options.words:
        yield from shell.visit_file()
        problem = "" if shell.files.exists(shell.path(path)) else shell.files.write(shell.path(path), b"")
        problems += [(path, f"{{}}: {problem}")] if problem else []
    return (yield from print_result(report_errors("touch", problems)))


def ln(shell: Shell, words: Sequence[str]) -> Result:
    """`ln -s TARGET NAME`; a hard link is a copy."""
    letters, paths = flags_of(words, "fnsv", force="f", symbolic="s")
    if not paths:
        raise ToolError("missing file operand")
    if len(paths) > 2:
        raise NotSimulatedError("more than one target")
    if "s" not in letters:
        shell.notice("ln: a hard link", "the file is copied")
    target = paths[0]
    name = paths[1] if len(paths) > 1 else "."
    at = shell.path(name)
    if status_of(shell, at)[1] or ("n" not in letters and shell.files.is_directory(at)):
        at = posixpath.join(at, posixpath.basename(target))
    if "f" in letters and shell.files.status(at, follows=False) is not None:
        shell.files.remove(at)
    data, problem = (b"", "") if "s" in letters else input_of(shell, target)
    problem = problem or (shell.files.link(at, target) if "s" in letters else shell.files.write(at, data))
    return report_errors("ln", [(name, f"{{}}: {problem}")] if problem else [])


def copy(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`cp -r SOURCE… TARGET`, `mv SOURCE… TARGET`."""
    words = [word for word in words if not word.startswith(("--preserve", "--no-preserve"))]
    letters, paths = flags_of(
        words, "HLPRTadfprvinu", archive="a", dereference="L", force="f", no_clobber="n", recursive="r", verbose="v"
    )
    ignore_options(shell, name, letters, *"inu")
    if len(paths) < 2:
        raise ToolError("missing file operand")
    *sources, target = paths
    into = shell.files.is_directory(shell.path(target)) and "T" not in letters
    problems = []
    if len(sources) > 1 and not into:
        raise ToolError(f"target '{target}' is not a directory")
    deep = name == "mv" or bool(set(letters) & set("rRa"))
    for source in sources:
        yield from shell.visit_file()
        if shell.unknown and shell.files.may_be_there(shell.path(source)):
            continue
        if shell.files.status(shell.path(source), follows=False) is None:
            problems.append((source, f"can't {'rename' if name == 'mv' else 'stat'} '{{}}': {NO_SUCH}"))
            continue
        if status_of(shell, shell.path(source))[1] and not deep:
            problems.append((source, "omitting directory '{}'"))
            continue
        inside = "" if source.endswith("/.") else posixpath.basename(source.rstrip("/"))
        to = posixpath.join(shell.path(target), inside).rstrip("/") if into else shell.path(target)
        problem = yield from _copy(shell, source, to)
        if not problem and name == "mv":
            problem = shell.files.remove(shell.path(source))
        problems += [(target, f"can't create '{{}}': {problem}")] if problem else []
    return (yield from print_result(report_errors(name, problems)))


def _copy(shell: Shell, source: str, target: str) -> Working[str]:
    """Copies a file or a directory recursively; returns an error message, or ""."""
    for each in (yield from walk_tree(shell, source)):
        file, folder = status_of(shell, shell.path(each))
        yield from shell.work.spend(shell.files.access_steps() + len(file.data) // BYTES_PER_STEP)
        to = target + each[len(source) :] if each != source else target
        if folder:
            problem = shell.files.make_directory(to)
        elif is_link(file) and each != source:
            problem = shell.files.link(to, file.data.decode())
        else:
            data, problem = shell.files.open_stored(shell.path(each))
            size = size_of(shell.files.status(shell.path(each)) or file)
            problem = problem or shell.files.write(to, data, mode=file.mode & 0o777, size=size)
        if problem:
            return problem
    return ""


def chmod(shell: Shell, words: Sequence[str]) -> Program:
    """`chmod 640 PATH`, `chmod -R u+x,go-w PATH`."""
    removals = [word for word in words if re.fullmatch(r"-[rwxXst]+", word)]  # `-x` is a mode, not an option.
    letters, rest = flags_of([word for word in words if word not in removals[:1]], "Rcfv", recursive="R", verbose="v")
    rest = removals[:1] + rest
    if len(rest) < 2:
        raise ToolError("missing operand")
    problems = []
    for path in (yield from _named(shell, rest[1:], recursive="R" in letters)):
        yield from shell.visit_file()
        file, folder = status_of(shell, shell.files.real(shell.path(path)))
        mode = changed_mode(rest[0], file.mode, folder=folder)
        if mode is None:
            raise NotSimulatedError(f"the mode {rest[0]}", "Use one such as 640 or u+x,go-w.")
        problem = shell.files.change(shell.path(path), mode=mode)
        problems += [(path, f"{{}}: {problem}")] if problem else []
    return (yield from print_result(report_errors("chmod", problems)))


def changed_mode(text: str, mode: int, *, folder: bool) -> int | None:
    """Applies `640` or `u+x,go-w` to a mode; None if the text is invalid."""
    if re.fullmatch(r"[0-7]{1,4}", text):
        return int(text, 8)
    if len(text) > NAME_LENGTH_MAX:
        return None
    for clause in text.split(","):
        match = CLAUSE.fullmatch(clause)
        if match is None:
            return None
        who = "ugo" if not match[1] or "a" in match[1] else match[1]
        letters = match[3].replace("X", "x" if folder or mode & 0o111 else "")
        bits = sum(sum(BITS.get(letter, 0) for letter in set(letters)) << SHIFTS[each] for each in who)
        bits |= (0o4000 if "u" in who else 0) | (0o2000 if "g" in who else 0) if "s" in letters else 0
        bits |= 0o1000 if "t" in letters else 0
        every = sum(7 << SHIFTS[each] for each in who)
        mode = mode | bits if match[2] == "+" else mode & ~bits if match[2] == "-" else mode & ~every | bits
    return mode


def chown(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`chown -R 1000:2000 PATH`, `chgrp 2000 PATH`."""
    letters, rest = flags_of(words, "HLPRcfhv", recursive="R", verbose="v")
    if len(rest) < 2:
        raise ToolError("missing operand")
    user, _, group = rest[0].partition(":") if name == "chown" else ("", "", rest[0])
    fields = {}
    for field, word, table in (("user", user, "passwd"), ("group", group, "group")):
        lines = (shell.files.read(f"/etc/{table}") or b"")[:TABLE_BYTES_MAX].decode(errors="replace").splitlines()
        known = {line.split(":")[0]: line.split(":")[2] for line in lines if line.count(":") > 1}
        if word and not _is_id(known.get(word, word)):
            raise ToolError(f"unknown {field} {word}")
        if word:
            fields[field] = int(known.get(word, word))
    problems = []
    for path in (yield from _named(shell, rest[1:], recursive="R" in letters)):
        yield from shell.visit_file()
        problem = shell.files.change(shell.path(path), **fields)
        problems += [(path, f"{{}}: {problem}")] if problem else []
    return (yield from print_result(report_errors(name, problems)))


def _is_id(text: str) -> bool:
    """Whether the text is a user or group ID, which has 32 bits."""
    return text.isdecimal() and float(text) < 1 << 32


def _named(shell: Shell, paths: Sequence[str], *, recursive: bool) -> Working[list[str]]:
    """The given paths and, with -R, everything below them."""
    found: list[str] = []
    for path in paths:
        found += (yield from walk_tree(shell, path)) if recursive else [path]
        if len(found) > PATHS_MAX:
            raise ToolError("Argument list too long")
    return found


def mktemp(shell: Shell, words: Sequence[str]) -> Result:
    """Creates an empty file, or with `-d` a directory, with a unique name."""
    options = options_of(words, "dqtp:", "directory")
    template = options.words[0] if options.words else "tmp." + "X" * (10 if is_gnu(shell) else 6)
    folder = (
        options.get("p", shell.variables.get("TMPDIR", "/tmp"))
        if not options.words or "p" in options or "t" in options
        else ""
    )
    if len(template) > NAME_LENGTH_MAX:
        raise ToolError(NAME_TOO_LONG)
    count = len(template) - len(template.rstrip("X"))
    for attempt in range(99):
        chance = Random(f"{shell.environment.hostname}/{shell.unix_ns()}/{attempt}")
        path = posixpath.join(folder, template[: len(template) - count] + "".join(chance.choices(LETTERS, k=count)))
        if not shell.files.exists(shell.path(path)):
            break
    is_folder = "d" in options or "directory" in options
    problem = (
        shell.files.make_directory(shell.path(path))
        if is_folder
        else shell.files.write(shell.path(path), b"", mode=0o600)
    )
    if problem:
        raise ToolError(f"(null): {problem}")
    return Result(f"{path}\n")


FILE_TOOLS: dict[str, Tool] = {
    **all_plain({"basename": basename, "dirname": dirname, "ln": ln, "mktemp": mktemp}),
    "chgrp": partial(chown, "chgrp"), "chmod": chmod, "chown": partial(chown, "chown"), "cp": partial(copy, "cp"),
    "du": du, "ls": ls, "mkdir": mkdir, "mv": partial(copy, "mv"), "readlink": partial(path_tool, "readlink"),
    "realpath": partial(path_tool, "realpath"), "rm": rm, "rmdir": rmdir, "stat": stat, "touch": touch, "unlink": rm,
}  # fmt: skip
