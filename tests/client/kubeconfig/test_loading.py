"""Which kubeconfig files are loaded, and how several are merged."""

from pathlib import Path

import pytest

from kubesim.client.kubeconfig import KubeconfigError, access_of, load
from tests.client.kubeconfig.conftest import Write


def test_the_first_file_that_sets_a_value_wins(write: Write, tmp_path: Path) -> None:
    first = write("a", **{"current-context": ""}, contexts=None)
    second = write("b", cluster={"server": "https://hidden:1"}, user={"token": "hidden"})
    missing = tmp_path / "missing"
    config = load(environment={"KUBECONFIG": f"{missing}:{first}:{second}"})
    access = access_of(config)
    assert config.files == (first, second)
    assert (access.context, access.server, access.token) == ("main", "https://10.0.0.1:6443", "")


def test_without_any_file_the_error_lists_the_searched_paths(tmp_path: Path) -> None:
    with pytest.raises(KubeconfigError, match=rf"^there is no kubeconfig \({tmp_path}/.kube/config does not exist\); "):
        load(environment={"HOME": str(tmp_path)})


def test_an_explicit_kubeconfig_file_must_exist(tmp_path: Path) -> None:
    """--kubeconfig is stricter than $KUBECONFIG."""
    with pytest.raises(KubeconfigError, match=r"nowhere does not exist$"):
        load(tmp_path / "nowhere")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("a: [", "line 2 is not valid YAML"),
        ("- 1", "is not a kubeconfig: a mapping is expected"),
        ("clusters: 1", "clusters must be a list"),
        ("users: [{user: {}}]", "every entry of users must have a name"),
        ("contexts: [{name: a, context: [1]}]", 'context of "a" must be a mapping'),
        ("current-context: [1]", "current-context must be a string"),
    ],
)
def test_an_invalid_kubeconfig_is_refused(text: str, words: str, tmp_path: Path) -> None:
    file = tmp_path / "config"
    file.write_text(text + "\n")
    with pytest.raises(KubeconfigError, match=words) as caught:
        load(file)
    assert str(file) in str(caught.value)


def test_a_directory_is_refused_as_a_kubeconfig(tmp_path: Path) -> None:
    with pytest.raises(KubeconfigError, match=r"cannot be read \(Is a directory\)"):
        load(tmp_path)


@pytest.mark.parametrize(
    "content",
    [
        "users: [{name: a, user: {token: t}}]".encode("utf-16"),  # As `>` in Windows PowerShell writes it.
        b"users: [{name: a, user: {token: t}}]\n---\n",
        b"users: [{name: a, user: {<<: {token: t}}}]",
        b"users: [{name: ''}, {name: a, user: {token: t}}]",
    ],
)
def test_a_file_that_kubectl_accepts_is_loaded(content: bytes, tmp_path: Path) -> None:
    (tmp_path / "config").write_bytes(content)
    assert load(tmp_path / "config").users["a"].fields == {"token": "t"}


def test_an_empty_file_is_not_reported_as_missing(tmp_path: Path) -> None:
    (tmp_path / "config").touch()
    with pytest.raises(KubeconfigError, match="has no current context"):
        access_of(load(tmp_path / "config"))
