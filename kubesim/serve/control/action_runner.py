"""Control API: runs an action of the panel.

POST act {"key": "Node node-2", "name": "stop"}
"""

import asyncio
from collections.abc import Awaitable, Callable
from itertools import chain

from kubesim.api.errors import ApiError, ConflictError
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl
from kubesim.serve.control import components
from kubesim.serve.control.actions import SHELL, Action, actions_on, requests_of
from kubesim.sim import Tasks

NEEDED_BY_KUBECTL = {"apiserver": "the API server", "etcd": "etcd"}
PAUSED = "The cluster is paused. The command continues when you resume it."


class ActionRunner:
    """Runs actions on one cluster. `post` sends a request to its control API."""

    def __init__(self, cluster: SimCluster, post: Callable[[str, Object], Awaitable[Object]]) -> None:
        self._cluster = cluster
        self._post = post
        self._tasks = Tasks("actions")

    async def run(self, body: Object) -> Object:
        """Returns the action's "command" and its result: "text", and possibly "isFailed" and "hops"."""
        action = self._find(str(body.get("key")), str(body.get("name")))
        # A separate task, so that a node's shutdown completes even if the page is closed.
        task = self._tasks.spawn(self._perform(action), action.name)
        if self._cluster.gate.is_closed:
            await self._cluster.sim.loop.end_of_instant()
            if not task.done():
                return {"command": action.command, "text": PAUSED}
        return {"command": action.command, **await asyncio.shield(task)}

    def _find(self, key: str, name: str) -> Action:
        for action in chain(actions_on(self._cluster, key), requests_of(self._cluster, key)):
            if action.name == name and name != SHELL:
                return action
        raise ConflictError(f'"{name}" is not possible for {key} in its current state')

    async def _perform(self, action: Action) -> Object:
        if action.request is None:
            return await self._run_kubectl(action.command)
        try:
            answer = await self._post(*action.request)
        except ApiError as error:
            return {"text": str(error), "isFailed": True}
        if "hops" in answer:
            return {"text": answer["verdict"], "isFailed": not answer["arrived"], "hops": answer["hops"]}
        return {"text": f"{action.result} {answer.get('note', '')}".strip()}

    async def _run_kubectl(self, command: str) -> Object:
        for component, title in NEEDED_BY_KUBECTL.items():
            if not components.is_running(self._cluster, component):
                return {"text": f"kubectl needs {title}, which is stopped. Select it to start it.", "isFailed": True}
        output = await Kubectl(self._cluster.client)(command.removeprefix("kubectl "), check=False)
        return {"text": f"{output}{output.stderr}".strip(), "isFailed": output.code != 0}
