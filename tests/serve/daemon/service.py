"""Runs a profile's background service in the test's process, in virtual time."""

import asyncio
import io

from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.lessons.exercise.goal_shell import run_within
from kubesim.serve.daemon.control_api import PREFIX
from kubesim.serve.daemon.serve import Service
from kubesim.serve.profiles import certificates
from kubesim.sim import run
from kubesim.system.processes import Signal


class Running(Service):
    """A service with its `cluster`, and the `notes` that `kubesim start` would print."""

    async def _make_control(self, cluster, *, is_new):
        self.cluster = cluster
        self.control = await super()._make_control(cluster, is_new=is_new)
        return self.control

    async def ask(self, command, **body):
        method, path = command.split()
        return await self.control.handle(User("test", groups=(MASTERS,)), method, PREFIX + path, body)

    async def shell(self):
        """The dashboard's shell."""
        await self.ask("POST terminal")
        return self._terminal.shell

    async def type(self, script):
        """Runs a script that must succeed in the dashboard's shell, and returns its output."""
        ended = await run_within(await self.shell(), script, 600)
        assert ended.code == 0, ended.stderr
        return ended.stdout.strip()

    async def verdicts(self):
        goals = (await self.ask("GET exercise"))["goals"]
        return {goal["say"]: (goal["holds"], goal["lost"], goal["given"]) for goal in goals}


def serve(profile, work):
    """Starts the profile's cluster, returns the result of `work(running)`, and stops the cluster cleanly."""
    certificates.ensure(profile.folder)
    log = io.StringIO()

    async def main():
        loop = asyncio.get_running_loop()
        ready = loop.create_future()
        running = Running(profile, profile.settings(), lambda told: "ready" in told and ready.set_result(told), log)
        task = loop.create_task(running.run())
        task.add_done_callback(lambda _: ready.cancel())
        try:
            running.notes = (await ready)["ready"]["found"]
            loop.virtual()
            return await work(running)
        finally:
            running._end(Signal.SIGTERM)
            await task

    result = run(main)
    assert "Traceback" not in log.getvalue()
    assert "checkpoint_failed" not in log.getvalue()
    return result
