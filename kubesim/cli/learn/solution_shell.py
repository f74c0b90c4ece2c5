"""The shell for testing an exercise whose solutions use commands such as `kubesim node stop`.

It has the commands of the browser version, but its clock never stays paused, because a test has no user to resume it.
"""

import re
from collections.abc import Mapping

from kubesim.api.stored import Object
from kubesim.cli.in_tab import attempt
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import ControlPlanePods
from kubesim.kubectl.shell import StudentShell
from kubesim.lessons.exercise import Exercise
from kubesim.lessons.exercise.trial import ShellFactory
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import Mode, SimLoop
from kubesim.site.browser.tab_cluster import STUDENT
from kubesim.site.browser.terminal import Workspace

BEFORE_COMMAND = r"^|[;&|(){!]|=\S*\s|=`|\b(?:if|then|elif|else|while|until|do|time|(?:timeout|xargs)\b.*?)\s"
COMMAND = re.compile(rf"(?:{BEFORE_COMMAND})\s*(kubesim +(?!ssh\b)[\w-]+)", re.MULTILINE)
RUNS_COMMANDS = "runs kubesim commands on this machine"


def shell_for(exercise: Exercise) -> ShellFactory | None:
    """None if the default shell suffices. Raises ScenarioError without consent, as `compose` can read any file."""
    spec = exercise.spec
    repairs = [script for each in (*spec.other_solutions, *spec.mistakes) for script in each.run]
    command = COMMAND.search("\n".join([*spec.scripts, *repairs]))
    if command is None or spec.needs:
        return None
    exercise.start.consent.ask(RUNS_COMMANDS, command[1])
    return _create_shell


def _create_shell(cluster: SimCluster, files: Mapping[str, str], pods: ControlPlanePods | None) -> StudentShell:
    control = Control(cluster, control_plane=pods)
    loop = cluster.sim.loop
    assert isinstance(loop, SimLoop)

    async def ask(method: str, path: str, body: Object) -> Object:
        if (method, path) == ("POST", "step"):
            await control.handle(STUDENT, "POST", f"{PREFIX}pause", {})
        try:
            return await control.handle(STUDENT, method, PREFIX + path, body)
        finally:
            if loop.mode is Mode.PAUSED:
                await control.handle(STUDENT, "POST", f"{PREFIX}resume", {})
            loop.virtual()

    workspace = Workspace(cluster, ask, lambda _: None, [], files)
    workspace.command_line = attempt
    return workspace.shell
