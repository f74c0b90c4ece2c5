"""Files that would take unbounded time or memory: every command rejects them in one sentence."""

import io
from pathlib import Path
from typing import Any

import pytest

from kubesim.api import go_yaml
from kubesim.api.files import FILE_BYTES_MAX, read_stream

LAUGHS = "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n},' * 9}]\n" for n in range(9))
MERGES = "a0: &a0 {x: 1}\n" + "".join(f"a{n + 1}: &a{n + 1} {{<<: [{f'*a{n},' * 9}]}}\n" for n in range(9))
TEXTS = {
    "aliases": (LAUGHS, "excessive aliasing"),
    "merges": (MERGES, "excessive aliasing"),
    "a long text many times": (f"a: &a {'x' * 100_000}\nb: [{'*a,' * 1000}]", "excessive aliasing"),
    "itself": ("a: &a [*a]", "contains itself"),
    "deep": ("a: " + "[" * 900 + "]" * 900, "depth"),
    "deeper than the stack": ("- " * 100_000, "depth"),
}
COMMANDS = ("run", "exercise test", "compose convert", "start --scheduler-config", "manifest")


@pytest.fixture
def refusal(call: Any, files: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "profiles"))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))

    def of(command: str, path: Path) -> str:
        if command == "manifest":
            files.change("scenario.yaml", "pod.yaml", str(path))  # Outside of its folder there is a warning, too.
            command, path = "run", files.scenario
        code, _, errors = call(*command.split(), str(path))
        assert (code, len(errors[errors.find("Error: ") :].splitlines())) == (2, 1), errors
        return str(errors)

    return of


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("text", TEXTS)
def test_a_yaml_alias_bomb_is_rejected(refusal: Any, tmp_path: Path, command: str, text: str) -> None:
    """Nine levels of nine aliases expand 500 bytes to about 400 million values."""
    content, words = TEXTS[text]
    (tmp_path / "odd.yaml").write_text(content)
    assert words in refusal(command, tmp_path / "odd.yaml")


@pytest.mark.parametrize("command", [*COMMANDS, "narrate"])
@pytest.mark.parametrize("what", ["endless", "large", "folder"])
def test_a_device_a_directory_or_an_oversized_file_is_rejected(
    refusal: Any, tmp_path: Path, command: str, what: str
) -> None:
    path = Path("/dev/zero") if what == "endless" else tmp_path / "odd.yaml"
    if what == "folder":
        path.mkdir()
    elif what == "large":
        with path.open("wb") as file:
            file.truncate(FILE_BYTES_MAX + 1)
    assert path.name in refusal(command, path)


def test_input_from_a_pipe_has_a_size_limit() -> None:
    assert len(read_stream(io.BytesIO(bytes(2_500_000)), 3_000_000)) == 2_500_000
    with pytest.raises(OSError, match="larger than 2 MB"):
        read_stream(io.BytesIO(bytes(2_500_000)), 2_000_000)


def test_ordinary_use_of_aliases_and_brackets_is_accepted() -> None:
    shared = ", ".join(f"V{number}: x" for number in range(100))
    text = f"x: &x {{{shared}}}\nart: '{'[' * 20_000}'\n" + "".join(f"s{n}: {{<<: *x}}\n" for n in range(300))
    assert go_yaml.load(text)["s299"]["V99"] == "x"


def test_an_invalid_published_port_is_rejected(refusal: Any, tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text('services: {a: {image: nginx, ports: ["99999:80"]}}')
    assert "99999 is not a valid port" in refusal("compose convert", tmp_path / "compose.yaml")


def test_bidirectional_control_characters_are_removed_from_output(call: Any, files: Any) -> None:
    files.change("scenario.yaml", "title: ", "title: a\u202eb\u2067c ")
    assert "abc " in call("run", files.scenario).out
