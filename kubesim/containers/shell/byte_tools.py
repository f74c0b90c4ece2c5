"""Tools for binary data: dd, truncate, hexdump, cmp, checksums, and `tar`, which `kubectl cp` runs.

Only the size and the beginning of a large file are stored (`LargeFile`). Unusual number formats are not supported.
"""

import hashlib
import io
import posixpath
import re
from bisect import bisect_left
from collections.abc import Sequence
from functools import partial

from kubesim.containers.environment import File, LargeFile, size_of
from kubesim.containers.program import ERR, KEPT_BYTES, OUT, Program, ResourceUse, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.file_tools import format_size, status_of, walk_tree
from kubesim.containers.shell.files import (
    CONTENT_BYTES_MAX,
    DISK_BYTES,
    NO_SPACE,
    NO_SUCH,
    NOT_KEPT,
    is_link,
    is_truncated,
)
from kubesim.containers.shell.tools import (
    Input,
    Result,
    Shell,
    Tool,
    ToolError,
    append_to,
    flags_of,
    ignore_options,
    input_of,
    number_of,
    options_of,
    plain,
    print_lines,
    use_cpu_forever,
)  # fmt: skip
from kubesim.containers.shell.work import BYTES_PER_STEP, SCANNED_BYTES_PER_STEP, Working
from kubesim.sim import NANOSECONDS_PER_SECOND

MEMBER_STEPS = 100
TOO_LARGE = f"kubesim limits archives to {CONTENT_BYTES_MAX >> 20} MiB"
ROW_BYTES = 16
DUMP_BLOCK_BYTES = 1024
DUMP_OPTIONS = {"hexdump": "Cn:v", "od": "cv", "xxd": ""}
DD_OPERAND = re.compile(r"(?:if|of|bs|count|skip|status)=.*|conv=f(?:data)?sync|[io]flag=(?:direct|d?sync|fullblock)")


def truncate(shell: Shell, words: Sequence[str]) -> Program:
    """`truncate -s 10M PATH`."""
    options = options_of(words, "s:", "size=")
    text = options.get("s", options.get("size"))
    for path in options.words:
        yield from shell.visit_file()
        before = shell.files.status(shell.path(path)) or File()
        size = number_of(text.lstrip("+<>")) + (size_of(before) if text[:1] == "+" else 0)
        if problem := shell.files.write(shell.path(path), before.data[:size], size=size):
            raise ToolError(f"{path}: open: {problem}")
    return 0


def fallocate(shell: Shell, words: Sequence[str]) -> Result:
    """`fallocate -l 10M PATH`."""
    options = options_of(words, "l:", "length=")
    size = number_of(options.get("l", options.get("length")))
    for path in options.words[:1]:
        before = shell.files.status(shell.path(path)) or File()
        if problem := shell.files.write(shell.path(path), before.data, size=max(size, size_of(before))):
            raise ToolError(f"can't open '{path}': {problem}")
    return Result()


def dd(shell: Shell, words: Sequence[str]) -> Program:
    """`dd if=/dev/zero of=PATH bs=1M count=10`."""
    if unknown := [word for word in words if not DD_OPERAND.fullmatch(word)]:
        raise NotSimulatedError(f"the operand {unknown[0]}")
    options = dict(word.partition("=")[::2] for word in words)
    size = number_of(options.get("bs", "512"))
    count = number_of(options["count"]) if "count" in options else None
    if size <= 0:
        raise ToolError(f"invalid number '{size}'")
    source = options.get("if", "")
    target = options.get("of", "")
    if device := shell.files.device(shell.path(source)) if source else None:
        if size > KEPT_BYTES:
            yield ResourceUse(0.0, size)  # Its buffer.
        if count is None and target in ("", "/dev/null"):
            yield from use_cpu_forever(shell) if target else shell.run_program(["cat", source])
        if size > KEPT_BYTES:
            yield ResourceUse(0.0, 0)
        total = size * count if count is not None else DISK_BYTES
        data = device()[:total]
        if not target:
            yield from shell.run_program(["head", "-c", str(total), source])
    else:
        skipped = size * number_of(options.get("skip", "0"))
        total = yield from _copy_input(shell, source, target, skipped, None if count is None else size * count)
        if total < 0:
            return 1
        target = ""
    if target and (problem := shell.files.write(shell.path(target), data, size=total)):
        if problem != NO_SPACE:
            raise ToolError(f"can't open '{target}': {problem}")
        written = size_of(shell.files.status(shell.path(target)) or File()) // size
        yield Write(ERR, f"dd: error writing '{target}': {problem}\n".encode())
        yield Write(ERR, f"{written + 1}+0 records in\n{written}+0 records out\n".encode())
        return 1
    whole, part = divmod(total, size)
    records = f"{whole}+{int(bool(part))} records"
    if options.get("status") != "none":
        rate = f"{total} bytes ({format_size(total)}B) copied, 0.001000 seconds, {format_size(total * 1000)}B/s\n"
        yield Write(ERR, f"{records} in\n{records} out\n{rate}".encode())
    return 0


def _copy_input(shell: Shell, source: str, target: str, skipped: int, limit: int | None) -> Working[int]:
    """Copies a file or standard input for `dd`; returns the number of bytes, or -1 if the file cannot be read."""
    reading = Input(shell, "dd", [source] if source else [])
    file = shell.files.status(shell.path(source)) if source else None
    if target and isinstance(file, LargeFile) and not skipped:
        total = file.size if limit is None else min(file.size, limit)
        if problem := shell.files.write(shell.path(target), file.data[:total], size=total):
            raise ToolError(f"can't open '{target}': {problem}")
        return total
    data = yield from reading.block()
    if reading.code:
        return -1
    if target and (problem := shell.files.write(shell.path(target), b"")):
        raise ToolError(f"can't open '{target}': {problem}")
    total = 0
    while data:
        copied = data[skipped:][: None if limit is None else limit - total]
        skipped = max(0, skipped - len(data))
        total += len(copied)
        yield from append_to(shell, target, copied) if target else (Write(OUT, copied),)
        data = b"" if total == limit else (yield from reading.block())
    return total


def dump(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`hexdump -C`, `xxd`, `od -c`: prints 16 bytes per line."""
    options = options_of(words, DUMP_OPTIONS[name])
    if name == "hexdump" and "C" not in options:
        raise NotSimulatedError("the default format", "Add -C.")
    source = Input(shell, name, options.words)
    limit = number_of(options.get("n"), str(DISK_BYTES))
    offset = 0
    rest = b""
    while offset + len(rest) < limit and (data := (yield from source.block(DUMP_BLOCK_BYTES))):
        rest += data[: limit - offset - len(rest)]
        end = len(rest) // ROW_BYTES * ROW_BYTES
        starts = range(0, end, ROW_BYTES)
        shell.work.add(end)
        rows = [_row(name, offset + at, rest[at : at + ROW_BYTES], as_characters="c" in options) for at in starts]
        yield from print_lines(shell, rows)
        offset += end
        rest = rest[end:]
    rows = [_row(name, offset, rest, as_characters="c" in options)] if rest else []
    offset += len(rest)
    if name == "od" or (name == "hexdump" and offset):
        rows.append(f"{offset:07o}" if name == "od" else f"{offset:08x}")
    yield from print_lines(shell, rows)
    return source.code


def _row(name: str, offset: int, row: bytes, *, as_characters: bool) -> str:
    readable = "".join(chr(each) if 32 <= each < 127 else "." for each in row)
    if name == "hexdump":
        halves = "  ".join(half.hex(" ") for half in (row[:8], row[8:]))
        return f"{offset:08x}  {halves:<48}  |{readable}|"
    if name == "xxd":
        return f"{offset:08x}: {row.hex(' ', -2):<39}  {readable}"
    if as_characters:
        signs = {0: "\\0", 9: "\\t", 10: "\\n", 13: "\\r"}
        shown = (signs.get(each, chr(each) if 32 <= each < 127 else f"{each:03o}") for each in row)
        return f"{offset:07o}{''.join(f'{each:>4}' for each in shown)}"
    pairs = (int.from_bytes(row[at : at + 2], "little") for at in range(0, len(row), 2))
    return f"{offset:07o} {' '.join(f'{pair:06o}' for pair in pairs)}"


def cmp(shell: Shell, words: Sequence[str]) -> Result:
    """Prints the position of the first difference between two files."""
    letters, paths = flags_of(words, "s", quiet="s", silent="s")
    if len(paths) != 2:
        raise ToolError("missing operand", 2)
    found = [input_of(shell, path) for path in paths]
    for path, (_, problem) in zip(paths, found, strict=True):
        if problem:
            raise ToolError(f"can't open '{path}': {problem}", 2)
    first = found[0][0]
    second = found[1][0]
    if first == second:
        return Result()
    common = min(len(first), len(second))
    place = bisect_left(range(common), True, key=lambda at: first[: at + 1] != second[: at + 1])
    shell.work.add(common // SCANNED_BYTES_PER_STEP)
    if place == common:
        return Result("", f"cmp: EOF on {paths[0] if len(first) < len(second) else paths[1]}\n", 1)
    line = first.count(b"\n", 0, place) + 1
    return Result("" if "s" in letters else f"{paths[0]} {paths[1]} differ: char {place + 1}, line {line}\n", "", 1)


# -- archives -------------------------------------------------------------------------------------------


def tar(shell: Shell, words: Sequence[str]) -> Program:
    """`tar cf FILE PATH…`, `tar xf FILE [-C DIRECTORY]`, `tar tf FILE`; `-` is a stream, as `kubectl cp` uses it."""
    spelt = [f"-{words[0]}", *words[1:]] if words and not words[0].startswith("-") else list(words)
    spelt = [re.sub(r"^-(\w{0,20})f(\w{1,20})$", r"-\1\2f", word) for word in spelt]
    options = options_of(
        spelt, "cxtvzjJmpof:C:hk", "directory= strip-components= exclude= no-same-owner no-same-permissions"
    )
    ignore_options(shell, "tar", options, "h", "k", "strip-components", "exclude")
    name = options.get("f", "-")
    where = shell.path(options.get("C", options.get("directory", ".")))
    if not shell.files.is_directory(where):
        raise ToolError(f"can't change directory to '{options.get('C')}': {NO_SUCH}")
    err = ""
    if "c" in options:
        ignore_options(shell, "tar", options, *"zjJ")
        data, err = yield from _pack(shell, where, options.words)
        if err:
            yield Write(ERR, err.encode())  # First, since readers of an archive stop at its end.
        if name == "-":
            yield Write(OUT, data)
        elif problem := shell.files.write(shell.path(name), data):
            raise ToolError(f"can't open '{name}': {problem}")
        return int(bool(err))
    if "x" not in options and "t" not in options:
        raise ToolError("must specify one of -c, -x or -t")
    source = Input(shell, "tar", [name])
    names, err = yield from _unpack(
        shell, where, (yield from source.all(CONTENT_BYTES_MAX)), options.words, writes="x" in options
    )
    if "t" in options or "v" in options:
        yield Write(OUT, "".join(f"{each}\n" for each in names).encode())
    yield Write(ERR, err.encode())
    return int(bool(err or source.code))


def _pack(shell: Shell, where: str, paths: Sequence[str]) -> Working[tuple[bytes, str]]:
    """Creates an archive; returns it and any error messages."""
    import tarfile

    err = ""
    written = io.BytesIO()
    with tarfile.open(fileobj=written, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for path in paths:
            start = posixpath.normpath(posixpath.join(where, path))
            if not shell.files.exists(start):
                err += f"tar: {path}: {NO_SUCH}\n"
                continue
            for at in (yield from walk_tree(shell, start)):
                file, folder = status_of(shell, at)
                yield from shell.work.spend(MEMBER_STEPS + size_of(file) // BYTES_PER_STEP)
                if is_truncated(file) or written.tell() + size_of(file) > CONTENT_BYTES_MAX:
                    raise ToolError(f"{at}: {NOT_KEPT if is_truncated(file) else TOO_LARGE}")
                member = tarfile.TarInfo(posixpath.normpath(path + at[len(start) :]).lstrip("/"))
                member.mtime = shell.unix_ns() // NANOSECONDS_PER_SECOND
                member.mode = file.mode & 0o7777
                member.uid = file.user
                member.gid = file.group
                if folder:
                    member.type = tarfile.DIRTYPE
                elif is_link(file):
                    member.type = tarfile.SYMTYPE
                    member.linkname = file.data.decode()
                else:
                    member.size = size_of(file)
                archive.addfile(member, io.BytesIO(file.data.ljust(member.size, b"\0")) if member.isfile() else None)
    return written.getvalue(), err


def _unpack(
    shell: Shell, where: str, data: bytes, wanted: Sequence[str], *, writes: bool
) -> Working[tuple[list[str], str]]:
    """Lists an archive and, with `writes`, extracts it; returns the names and any error messages."""
    import tarfile

    names = list[str]()
    err = ""
    try:
        with tarfile.open(fileobj=io.BytesIO(data), mode="r:*") as archive:
            for member in archive:
                if member.offset_data + member.size > CONTENT_BYTES_MAX:
                    raise ToolError(f"{member.name}: {TOO_LARGE}")
                yield from shell.work.spend(MEMBER_STEPS + shell.files.access_steps() + len(wanted))
                yield from shell.work.spend(member.size // BYTES_PER_STEP)
                if wanted and not any(f"{member.name}/".startswith(f"{each.rstrip('/')}/") for each in wanted):
                    continue
                names.append(member.name + "/" * member.isdir())
                at = posixpath.normpath(posixpath.join(where, member.name.lstrip("/")))
                if not writes:
                    continue
                shell.files.make_directory(at if member.isdir() else posixpath.dirname(at))
                if member.issym():
                    shell.files.link(at, member.linkname)
                elif member.isfile():
                    source = archive.extractfile(member)
                    content = source.read() if source is not None else b""
                    if problem := shell.files.write(at, content, mode=member.mode & 0o777):
                        err += f"tar: can't open '{member.name}': {problem}\n"
    except tarfile.TarError, EOFError, OSError:
        err += "tar: invalid tar magic\n"
    return names, err


def digest(kind: str, shell: Shell, words: Sequence[str]) -> Program:
    """`sha256sum` and similar tools; -c verifies checksums."""
    letters, paths = flags_of(words, "c", check="c")
    code = 0
    for path in paths or ["-"]:
        source = Input(shell, f"{kind}sum", [path])
        if "c" not in letters:
            found = yield from _hash(kind, shell, source, path)
            yield Write(OUT, b"" if source.code else f"{found}  {path}\n".encode())
        for line in (yield from source.texts()) if "c" in letters else ():
            wanted, _, name = line.partition("  ")
            is_so = (yield from _hash(kind, shell, Input(shell, f"{kind}sum", [name]), name)) == wanted
            code = code or int(not is_so)
            yield Write(OUT, f"{name}: {'OK' if is_so else 'FAILED'}\n".encode())
        code = code or source.code
    return code


def _hash(kind: str, shell: Shell, source: Input, path: str) -> Working[str]:
    if shell.files.device(shell.path(path)):
        yield from use_cpu_forever(shell)
    found = hashlib.new(kind, usedforsecurity=False)
    while data := (yield from source.block()):
        found.update(data)
        shell.work.add(len(data) // BYTES_PER_STEP)
    return found.hexdigest()


BYTE_TOOLS: dict[str, Tool] = {
    "cmp": plain(cmp), "dd": dd, "fallocate": plain(fallocate), "tar": tar, "truncate": truncate,
    **{name: partial(dump, name) for name in ("hexdump", "od", "xxd")},
    **{f"{kind}sum": partial(digest, kind) for kind in ("md5", "sha1", "sha256", "sha512")},
}  # fmt: skip
