"""Adapts the installed kubectl to the command lines of recorded scenarios.

The recordings used kubectl v1.34 or later. Older versions lack `autoscale --cpu=50%` (they have `--cpu-percent=50`),
and parse a YAML file that starts with a brace as JSON. Only these two things are translated for them.

Upstream: KEP-2702 (autoscale), k8s.io/apimachinery/pkg/util/yaml (`GuessJSONStream`).
"""

import json
import shutil
import subprocess
from pathlib import Path

from kubesim.system import IS_WINDOWS, needs_posix

KNOWS_CPU_FLAG = (1, 34)
TELLS_JSON_FROM_YAML = (1, 33)
ASK_SECONDS = 60
YAML_SUFFIXES = (".yaml", ".yml")
OLD_WORDS = """#!/bin/bash
# kubectl before 1.34 calls the target of `autoscale` by another name.
words=()
while [ $# -gt 0 ]; do
  case "$1" in
    --cpu=*%) word="${1#--cpu=}"; words+=("--cpu-percent=${word%?}") ;;
    --cpu) word="$2"; shift; words+=("--cpu-percent=${word%?}") ;;
    *) words+=("$1") ;;
  esac
  shift
done
exec 'KUBECTL' "${words[@]}"
"""


class KubectlMissingError(Exception):
    """A program required to replay scenarios is missing."""


class KubectlProgram:
    """The path and version of a kubectl."""

    def __init__(self, name: str = "kubectl") -> None:
        if IS_WINDOWS:
            raise KubectlMissingError(needs_posix("a recorded kubectl command", "it needs bash and its tools"))
        found = shutil.which(name)
        if found is None or shutil.which("bash") is None:
            raise KubectlMissingError(f"{name if found is None else 'bash'} was not found; install it, or check $PATH")
        self.path = Path(found).absolute()
        self.version = version_of(self.path)

    def install(self, folder: Path) -> None:
        """Installs a kubectl in `folder`, for use as the first entry of PATH."""
        folder.mkdir(parents=True, exist_ok=True)
        if self.version >= KNOWS_CPU_FLAG:
            (folder / "kubectl").symlink_to(self.path)
            return
        quoted = str(self.path).replace("'", "'\\''")
        wrapper = folder / "kubectl"
        wrapper.write_text(OLD_WORDS.replace("KUBECTL", quoted), encoding="utf-8")
        wrapper.chmod(0o755)

    def readable(self, folder: Path) -> None:
        """Prepends a document marker to a scenario's files, so that an old kubectl recognizes them as YAML."""
        if self.version >= TELLS_JSON_FROM_YAML:
            return
        for path in sorted(folder.iterdir()):
            if path.suffix in YAML_SUFFIXES and path.is_file():
                text = path.read_text(encoding="utf-8")
                if text.lstrip().startswith("{") and not is_json(text):
                    path.write_text("---\n" + text, encoding="utf-8")


def version_of(program: Path) -> tuple[int, int]:
    """Major and minor version of a kubectl; (0, 0) if it does not say."""
    asked = subprocess.run(
        [str(program), "version", "--client", "-o", "json"], capture_output=True, timeout=ASK_SECONDS, check=False
    )
    try:
        version = json.loads(asked.stdout)["clientVersion"]
        return int(version["major"]), int("".join(filter(str.isdigit, version["minor"])))
    except ValueError, KeyError:
        return 0, 0


def is_json(text: str) -> bool:
    """Whether a text is valid JSON."""
    try:
        json.loads(text)
    except ValueError:
        return False
    return True
