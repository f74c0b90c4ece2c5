import json

import pytest

from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.lessons import rows_of


@pytest.fixture
def stops(tmp_path):
    """Runs a step every 5 s. Each is commands or a fault, with the fields of its stop."""

    def run(*steps, **cluster):
        timed = [
            {
                "at": f"{5 * number}s",
                "fault" if isinstance(action, dict) else "kubectl": action,
                "stops": [{"after": "3s", "title": "x", "say": "x"} | stop],
            }
            for number, (action, stop) in enumerate(steps)
        ]
        spec = {"title": "x", "until": f"{5 * len(steps)}s", "cluster": {"nodes": 1} | cluster, "steps": timed}
        head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "x"}}
        path = tmp_path / "scenario.yaml"
        path.write_text(json.dumps(head | {"spec": spec}), encoding="utf-8")
        return stops_of(rows_of(path))[0]

    return run
