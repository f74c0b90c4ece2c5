"""The API server's part of the view model."""

from kubesim.presentation.picture.view_model import ViewModel
from kubesim.scenario import find_scenario
from kubesim.sim.outages import OutageChange
from kubesim.web.run_data import data_of
from tests.presentation.picture.views import steps_of
from tests.presentation.stops.lessons import rows_of


def test_the_view_lists_replicated_api_servers():
    replicas = ["apiserver/apiserver-0", "apiserver/apiserver-1"]
    row = ViewModel().detail(OutageChange(replicas={"apiserver": replicas}))
    assert row["views"]["apiserver"] == {"replicas": replicas}


def test_each_command_precedes_its_request():
    data = data_of(rows_of(find_scenario("life-of-a-request")))
    commands = [(line["turn"], "command") for line in data["lines"] if line.get("style") == "step"]
    steps = (step for step in steps_of(data, "apiserver") if step["data"]["client"] == "kubectl")
    requests = [(step["turn"], "request") for step in steps]
    assert [what for _, what in sorted(commands + requests)] == ["command", "request"] * 5
