"""Steps that send packets: their results are narrated and can be checked."""

from pathlib import Path

import pytest

from kubesim.cluster import NotReachedError
from kubesim.history.narration.events import Line
from kubesim.scenario import ScenarioError, load_scenario, run_scenario

SERVICE = """\
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80}]
"""
SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {{name: packets}}
spec:
  title: Packets
  until: 1m
  steps:
    - at: 0s
      kubectl: [apply -f service.yaml, create deployment web --image=nginx]
    - at: 30s
      packet: {packet}
"""


def scenario(folder: Path, packet: str) -> Path:
    (folder / "service.yaml").write_text(SERVICE)
    path = folder / "scenario.yaml"
    path.write_text(SCENARIO.format(packet=packet))
    return path


async def lines_of(path: Path) -> list[str]:
    told: list[Line] = []
    result = await run_scenario(load_scenario(path), told.append)
    assert any(line.actor == "packet" for line in result.last_lines)
    return [line.text for line in told if line.actor == "packet"]


async def test_a_step_reports_which_pod_responded(tmp_path: Path) -> None:
    (said,) = await lines_of(scenario(tmp_path, "{from: node-1, to: web, answered: 1}"))
    assert said.startswith("node-1 → web: answered by default/web-")


@pytest.mark.parametrize(
    "nodes", ["12", "[{name: node-1}, {name: far}, {name: away}]", "[{name: node-1}, {name: a-1}]"]
)
async def test_pods_are_reachable_regardless_of_node_names(tmp_path: Path, nodes: str) -> None:
    """A controller assigns the Pod CIDR of a node. It does not follow from the number in the node's name."""
    path = scenario(tmp_path, "{from: node-1, to: web, times: 20, answered: 20}")
    text = path.read_text().replace("--image=nginx", "--image=nginx --replicas=12")
    path.write_text(text.replace("  until: 1m\n", f"  until: 1m\n  cluster: {{nodes: {nodes}}}\n"))
    assert await lines_of(path)


async def test_connections_without_a_response_are_counted(tmp_path: Path) -> None:
    """In iptables mode, packets to a port that the Service does not have are lost, not rejected."""
    (said,) = await lines_of(scenario(tmp_path, "{from: node-1, to: 'web:81', times: 3, answered: 0}"))
    assert said.startswith("node-1 → web:81: 3 times no response: no route leads to 10.")


async def test_a_run_fails_if_the_answers_are_not_as_expected(tmp_path: Path) -> None:
    with pytest.raises(NotReachedError, match="0 of 2 should have been answered, not 2"):
        await lines_of(scenario(tmp_path, "{from: node-1, to: web, times: 2, answered: 0}"))


@pytest.mark.parametrize(
    ("packet", "words"),
    [
        ("{to: web}", "steps.1.packet.from: this field is required"),
        ("{from: node-1, to: web, answered: 2}", "no more than 1 can be answered"),
        ("{from: node-1, to: web, times: 0}", "steps.1.packet.times: expected at least 1, found 0"),
    ],
)
def test_an_invalid_packet_is_rejected(tmp_path: Path, packet: str, words: str) -> None:
    with pytest.raises(ScenarioError, match=words):
        load_scenario(scenario(tmp_path, packet))


async def test_a_sender_that_does_not_exist_is_named_with_its_line(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match=r'steps.1.packet: there is no Pod "default/nobody" and no node "nobody"'):
        await lines_of(scenario(tmp_path, "{from: nobody, to: web}"))
