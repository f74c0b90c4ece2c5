"""Programs that look at bytes and move them: dd, truncate, hexdump, cmp, checksums, and `tar`, which `kubectl cp` runs.

A file that is only large keeps its beginning and its size (`LargeFile`). Left out: unusual formats of numbers.
"""

from __future__ import annotations

import hashlib
import io
import posixpath
import re
from collections.abc import Sequence
from functools import partial

from kubesim.containers.environment import File, LargeFile, size_of
from kubesim.containers.program import ERR, KEPT_BYTES, OUT, Program, Use, Write
from kubesim.containers.shell.file_tools import below, human, status_of
from kubesim.containers.shell.files import DISK_BYTES, NO_SPACE, NO_SUCH, is_link
from kubesim.containers.shell.tools import (
    Input,
    Result,
    Shell,
    Tool,
    ToolError,
    flags_of,
    input_of,
    number_of,
    options_of,
    plain,
    spinning,
)  # fmt: skip
from kubesim.sim import NANOSECONDS_PER_SECOND


def truncate(shell: Shell, words: Sequence[str]) -> Result:
    """`truncate -s 10M PATH`."""
    options = options_of(words, "cs:", "size=")
    text = options.get("s", options.get("size"))
    for path in options.words:
        before = shell.files.status(shell.path(path)) or File()
        size = number_of(text.lstrip("+<>")) + (size_of(before) if text[:1] == "+" else 0)
        if problem := shell.files.write(shell.path(path), before.data[:size], size=size):
            raise ToolError(f"{path}: open: {problem}")
    return Result()


def fallocate(shell: Shell, words: Sequence[str]) -> Result:
    """`fallocate -l 10M PATH`."""
    options = options_of(words, "l:o:n", "length=")
    size = number_of(options.get("l", options.get("length")))
    for path in options.words[:1]:
        before = shell.files.status(shell.path(path)) or File()
        if problem := shell.files.write(shell.path(path), before.data, size=max(size, size_of(before))):
            raise ToolError(f"can't open '{path}': {problem}")
    return Result()


def dd(shell: Shell, words: Sequence[str]) -> Program:
    """`dd if=/dev/zero of=PATH bs=1M count=10`."""
    options = dict(word.partition("=")[::2] for word in words)
    size, count = number_of(options.get("bs", "512")), number_of(options["count"]) if "count" in options else None
    source, target = options.get("if", ""), options.get("of", "")
    if device := shell.files.device(shell.path(source)) if source else None:
        if size > KEPT_BYTES:
            yield Use(0.0, size)  # Its buffer.
        if count is None and target in ("", "/dev/null"):
            yield from spinning(shell) if target else shell.run_program(["cat", source])
        if size > KEPT_BYTES:
            yield Use(0.0, 0)
        total = size * count if count is not None else DISK_BYTES
        data = device()[:total] if target else b""
        if not target:
            yield from shell.run_program(["head", "-c", str(total), source])
    else:
        reading = Input(shell, "dd", [source] if source else [])
        data = yield from reading.all()
        if reading.code:
            return 1
        data = data[size * number_of(options.get("skip", "0")) :]
        data = data if count is None else data[: size * count]
        file = shell.files.status(shell.path(source)) if source else None
        total = (
            min(size_of(file), size * count if count is not None else size_of(file))
            if isinstance(file, LargeFile)
            else len(data)
        )
    if target and (problem := shell.files.write(shell.path(target), data, size=total)):
        if problem != NO_SPACE:
            raise ToolError(f"can't open '{target}': {problem}")
        written = size_of(shell.files.status(shell.path(target)) or File()) // size
        yield Write(ERR, f"dd: error writing '{target}': {problem}\n".encode())
        yield Write(ERR, f"{written + 1}+0 records in\n{written}+0 records out\n".encode())
        return 1
    if not target:
        yield Write(OUT, data)
    whole, part = divmod(total, size)
    records = f"{whole}+{int(bool(part))} records"
    if options.get("status") != "none":
        rate = f"{total} bytes ({human(total)}B) copied, 0.001000 seconds, {human(total * 1000)}B/s\n"
        yield Write(ERR, f"{records} in\n{records} out\n{rate}".encode())
    return 0


def dump(name: str, shell: Shell, words: Sequence[str]) -> Program:
    """`hexdump -C`, `xxd`, `od -c`: sixteen bytes a line."""
    options = options_of(words, "Cn:s:cAt:vpxob")
    source = Input(shell, name, options.words)
    data = yield from source.all()
    data = data[: number_of(options.get("n"), str(len(data)))]
    signs, out = {0: "\\0", 9: "\\t", 10: "\\n", 13: "\\r"}, ""
    for place in range(0, len(data), 16):
        row = data[place : place + 16]
        readable = "".join(chr(each) if 32 <= each < 127 else "." for each in row)
        if name == "hexdump":
            halves = "  ".join(" ".join(f"{each:02x}" for each in half) for half in (row[:8], row[8:]))
            out += f"{place:08x}  {halves:<48}  |{readable}|\n"
        elif name == "xxd":
            out += f"{place:08x}: {' '.join(row[at : at + 2].hex() for at in range(0, len(row), 2)):<39}  {readable}\n"
        elif "c" in options:
            shown = (signs.get(each, chr(each) if 32 <= each < 127 else f"{each:03o}") for each in row)
            out += f"{place:07o}{''.join(f'{each:>4}' for each in shown)}\n"
        else:
            pairs = (int.from_bytes(row[at : at + 2], "little") for at in range(0, len(row), 2))
            out += f"{place:07o} {' '.join(f'{pair:06o}' for pair in pairs)}\n"
    end = f"{len(data):08x}\n" if name == "hexdump" and data else f"{len(data):07o}\n" if name == "od" else ""
    yield Write(OUT, (out + end).encode())
    return source.code


def cmp(shell: Shell, words: Sequence[str]) -> Result:
    """Where two files differ first."""
    letters, paths = flags_of(words)
    if len(paths) != 2:
        raise ToolError("missing operand", 2)
    found = [input_of(shell, path) for path in paths]
    for path, (_, problem) in zip(paths, found, strict=True):
        if problem:
            raise ToolError(f"can't open '{path}': {problem}", 2)
    first, second = found[0][0], found[1][0]
    if first == second:
        return Result()
    place = next((at for at, pair in enumerate(zip(first, second, strict=False)) if pair[0] != pair[1]), None)
    if place is None:
        return Result("", f"cmp: EOF on {paths[0] if len(first) < len(second) else paths[1]}\n", 1)
    line = first.count(b"\n", 0, place) + 1
    return Result("" if "s" in letters else f"{paths[0]} {paths[1]} differ: char {place + 1}, line {line}\n", "", 1)


# -- archives -------------------------------------------------------------------------------------------


def tar(shell: Shell, words: Sequence[str]) -> Program:
    """`tar cf FILE PATH…`, `tar xf FILE [-C DIRECTORY]`, `tar tf FILE`; `-` is a stream, as `kubectl cp` uses it."""
    spelt = [f"-{words[0]}", *words[1:]] if words and not words[0].startswith("-") else list(words)
    spelt = [re.sub(r"^-(\w*)f(\w+)$", r"-\1\2f", word) for word in spelt]
    options = options_of(
        spelt, "cxtvzjJmpoOf:C:X:hk", "directory= strip-components= exclude= no-same-owner no-same-permissions"
    )
    name, where = options.get("f", "-"), shell.path(options.get("C", options.get("directory", ".")))
    if not shell.files.is_directory(where):
        raise ToolError(f"can't change directory to '{options.get('C')}': {NO_SUCH}")
    err = ""
    if "c" in options:
        data, err = _pack(shell, where, options.words)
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
    names, err = _unpack(shell, where, (yield from source.all()), options.words, writes="x" in options)
    if "t" in options or "v" in options:
        yield Write(OUT, "".join(f"{each}\n" for each in names).encode())
    yield Write(ERR, err.encode())
    return int(bool(err or source.code))


def _pack(shell: Shell, where: str, paths: Sequence[str]) -> tuple[bytes, str]:
    """The archive, and what was wrong."""
    import tarfile

    err, written = "", io.BytesIO()
    with tarfile.open(fileobj=written, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for path in paths:
            start = posixpath.normpath(posixpath.join(where, path))
            if not shell.files.exists(start):
                err += f"tar: {path}: {NO_SUCH}\n"
                continue
            for at in below(shell, start):
                file, folder = status_of(shell, at)
                member = tarfile.TarInfo(posixpath.normpath(path + at[len(start) :]).lstrip("/"))
                member.mtime = shell.unix_ns() // NANOSECONDS_PER_SECOND
                member.mode, member.uid, member.gid = file.mode & 0o7777, file.user, file.group
                if folder:
                    member.type = tarfile.DIRTYPE
                elif is_link(file):
                    member.type, member.linkname = tarfile.SYMTYPE, file.data.decode()
                else:
                    member.size = len(file.data)
                archive.addfile(member, io.BytesIO(file.data) if member.isfile() else None)
    return written.getvalue(), err


def _unpack(shell: Shell, where: str, data: bytes, wanted: Sequence[str], *, writes: bool) -> tuple[list[str], str]:
    """The names in an archive, and what was wrong."""
    import tarfile

    names, err = list[str](), ""
    try:
        with tarfile.open(fileobj=io.BytesIO(data), mode="r:*") as archive:
            for member in archive:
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
    except (tarfile.TarError, EOFError, OSError):
        err += "tar: invalid tar magic\n"
    return names, err


def digest(kind: str, shell: Shell, words: Sequence[str]) -> Program:
    """`sha256sum` and its kin; -c checks."""
    letters, paths = flags_of(words)
    source, code = None, 0
    for path in paths or ["-"]:
        source = Input(shell, f"{kind}sum", [path])
        data = yield from source.all()
        code = code or source.code
        if "c" in letters:
            for line in data.decode(errors="replace").splitlines():
                wanted, _, name = line.partition("  ")
                is_so = hashlib.new(kind, input_of(shell, name)[0], usedforsecurity=False).hexdigest() == wanted
                code = code or int(not is_so)
                yield Write(OUT, f"{name}: {'OK' if is_so else 'FAILED'}\n".encode())
        elif not source.code:
            yield Write(OUT, f"{hashlib.new(kind, data, usedforsecurity=False).hexdigest()}  {path}\n".encode())
    return code


BYTE_TOOLS: dict[str, Tool] = {
    "cmp": plain(cmp), "dd": dd, "fallocate": plain(fallocate), "tar": tar, "truncate": plain(truncate),
    **{name: partial(dump, name) for name in ("hexdump", "od", "xxd")},
    **{f"{kind}sum": partial(digest, kind) for kind in ("md5", "sha1", "sha256", "sha512")},
}  # fmt: skip
