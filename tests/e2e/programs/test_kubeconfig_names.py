"""The real kubectl reads every valid profile name back from the kubeconfig that kubesim wrote."""

import json
import os
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from kubesim.serve.profiles import kubeconfig
from kubesim.serve.profiles.profile import NAME

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]

THEIRS = "my.work"  # Not a valid profile name, so no generated name is the same.
EXISTING = {
    "new": None,
    "block": f"kind: Config\ncurrent-context: {THEIRS}\ncontexts:\n- name: {THEIRS}\n  context:\n    user: me\n",
    "flow": f"{{kind: Config, users: [], contexts: [{{name: {THEIRS}, context: {{user: me}}}}]}}\n",
    "flow lists": f"kind: Config\nusers: []\ncontexts: [{{name: {THEIRS}, context: {{user: me}}}}]\n",
    "json": json.dumps({"kind": "Config", "contexts": [{"name": THEIRS, "context": {"user": "me"}}]}, indent=2),
}
WORDS = ["n", "y", "no", "yes", "on", "off", "true", "false", "null", "nan", "inf"]
NUMBERS = ["0", "09", "010", "1e3", "1e-3", "1e999", "0x1f", "0o7", "0b1", "0b-1", "9" * 30, "2001-01-01", "2001-1-1"]
LOOKALIKE = r"[0-9]{1,20}(e-?[0-9]{1,3})?|0[xob]-?[0-9a-f]{1,4}|[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}"
ALPHABET = "abcdefghijklmnopqrstuvwxyz0123456789-"
NAMES = st.one_of(
    st.sampled_from(WORDS + NUMBERS),
    st.from_regex(LOOKALIKE, fullmatch=True, alphabet=ALPHABET),
    st.text(ALPHABET, min_size=1),
).filter(NAME.fullmatch)


def view(files: list[Path]) -> dict:
    """The files as kubectl merges them. It fails if one of them is invalid."""
    environment = os.environ | {"KUBECONFIG": os.pathsep.join(map(str, files))}
    command = ["kubectl", "config", "view", "-o", "json"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("notation", EXISTING)
@settings(max_examples=3)
@given(names=st.lists(NAMES, min_size=10, max_size=20, unique=True))
@example(names=WORDS + NUMBERS)
def test_kubectl_reads_each_profile_name_back(notation: str, names: list[str]) -> None:
    existing = EXISTING[notation]
    with TemporaryDirectory() as directory:
        files = [Path(directory, name) for name in names]
        for name, file in zip(names, files, strict=True):
            if existing:
                file.write_text(existing)
            kubeconfig.merge(file, kubeconfig.Access(name, f"/{name}", "https://127.0.0.1:1", b"ca", b"crt", b"key"))
        config = view(files)
    contexts = {entry["name"]: entry["context"] for entry in config["contexts"]}
    if existing:
        assert contexts.pop(THEIRS)["user"] == "me"
    assert {name: (each["cluster"], each["user"]) for name, each in contexts.items()} == {
        name: (name, name) for name in names
    }
    for section in ("clusters", "users"):
        assert sorted(entry["name"] for entry in config[section]) == sorted(names)
    assert config["current-context"] == names[0]
