"""Records the default of each feature gate: `python -m tools.recorders.feature_gates KUBERNETES`.

KUBERNETES is a checkout of the release. It lists every gate of its components in one generated file.
"""

import sys
from pathlib import Path

from kubesim.api import go_yaml
from tools.recorders.golden import GOLDEN, write_json

LIST = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"


def main() -> None:
    """Replaces the recording."""
    if len(sys.argv) != 2 or not Path(sys.argv[1], LIST).is_file():
        sys.exit("usage: python -m tools.recorders.feature_gates KUBERNETES")
    gates = go_yaml.load(Path(sys.argv[1], LIST).read_bytes())
    write_json(
        GOLDEN / "feature-gates.json.gz", {gate["name"]: gate["versionedSpecs"][-1]["default"] for gate in gates}
    )


if __name__ == "__main__":
    main()
