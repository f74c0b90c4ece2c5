"""tar in a simulated container: what `kubectl cp` needs."""

import io
import tarfile
from collections.abc import Sequence

from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import Read, Write
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.files import Files

NOW_NS = 1_705_136_405 * 10**9


def run(files: Files, words: Sequence[str], stdin: bytes = b"") -> tuple[bytes, str, int]:
    """What a program prints on both streams, and its exit code."""
    program = Interpreter(ContainerEnvironment(hostname="web"), files, lambda: NOW_NS).command(words)
    lines, out, err = stdin.splitlines(keepends=True), b"", ""
    answer: bytes | None = None
    while True:
        try:
            effect = program.send(answer)
        except StopIteration as end:
            return out, err, end.value
        answer = None
        if isinstance(effect, Write) and effect.stream == 1:
            out += effect.data
        elif isinstance(effect, Write):
            err += effect.data.decode()
        elif isinstance(effect, Read):
            answer = lines.pop(0) if lines else b""


def test_tar_round_trips_arbitrary_bytes() -> None:
    """`kubectl cp` runs `tar cf -` at one end and `tar xmf -` at the other."""
    content = bytes(range(256)) * 3
    one, other = Files(), Files()
    assert run(one, ["mkdir", "/tmp/a"])[2] == 0
    one.write("/tmp/a/b", content)
    archive, err, code = run(one, ["tar", "cf", "-", "-C", "/tmp", "a"])
    assert (err, code) == ("", 0)
    with tarfile.open(fileobj=io.BytesIO(archive)) as opened:
        assert opened.getnames() == ["a", "a/b"]
    assert run(other, ["tar", "-xmf", "-", "-C", "/srv"], archive) == (b"", "", 0)
    assert other.read("/srv/a/b") == content
    assert run(other, ["tar", "tf", "-"], archive) == (b"a/\na/b\n", "", 0)


def test_extracting_creates_missing_parent_directories() -> None:
    """`kubectl cp` of a directory sends only its files."""
    sent, files = io.BytesIO(), Files()
    with tarfile.open(fileobj=sent, mode="w") as archive:
        member = tarfile.TarInfo("a/b/c")
        member.size = 1
        archive.addfile(member, io.BytesIO(b"x"))
    assert run(files, ["tar", "-xmf", "-", "-C", "/tmp"], sent.getvalue()) == (b"", "", 0)
    assert (files.read("/tmp/a/b/c"), files.is_directory("/tmp/a/b")) == (b"x", True)


def test_tar_reports_a_missing_path_and_continues() -> None:
    files = Files()
    _, err, code = run(files, ["tar", "cf", "-", "/nope"])
    assert (err, code) == ("tar: /nope: No such file or directory\n", 1)
    assert run(files, ["tar", "-xf", "-", "-C", "/nope"])[1:] == (
        "tar: can't change directory to '/nope': No such file or directory\n", 1,
    )  # fmt: skip
    assert run(files, ["tar", "xf", "-"], b"no archive\n")[1:] == ("tar: invalid tar magic\n", 1)
    assert run(files, ["tar"])[2] == 1
