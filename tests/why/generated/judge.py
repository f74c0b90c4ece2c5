"""Lets the simulator judge every explanation: before a planted mistake, with it, and after its repair.

What is broken is read from the objects' status, and from curl and nc in the Pods, without any code of `why`.
"""

import re

from kubesim.api.errors import ApiError
from kubesim.api.resources import find_resource
from kubesim.kubectl import KubectlError
from kubesim.scenario.running.failed_requests import explain_failed_request
from kubesim.scenario.setup.boot_addons import boot_addons
from kubesim.scenario.spec.registries import RegistryAction, act
from kubesim.serve.control.why import explain_object
from kubesim.testing.applications.model.workloads import Workload
from kubesim.testing.applications.searching.inspection import fix_for
from kubesim.testing.what_if.baseline import pods_not_running
from kubesim.why import ClusterHistory, why
from tests.why.generated.application import ADDONS

WORKLOADS = ("deployment", "statefulset", "daemonset")
KINDS = (*WORKLOADS, "pod", "service", "ingress", "pvc", "hpa", "cronjob", "job", "networkpolicy", "pdb")
OBJECTS_MAX = 6  # Of each kind.
MALFORMED = re.compile(
    r"\bNone\b(?! can)|\{[a-z_]+\}|(?<!/)\b1 (Pods|nodes|replicas|endpoints|times)\b|\w\.\.( |$)| [,.]( |$)"
)
COMMAND = re.compile(r"`kubectl (\w[^`…|]* [^`…|]+ [^`…|]+|uncordon [^`…|]+)`")
ABOUT_PREVIOUS_CONTAINER = "The kubelet restarted it"
START = re.compile(r"`kubesim (?:node|component) start ([-\w]+)`")
PLACEHOLDER = re.compile("[A-Z]{3}")
READING = ("get", "describe", "logs", "top", "auth", "events", "explain")


class Judge:
    """One case on one cluster. `faults` collects what is wrong with the explanations."""

    def __init__(self, case, cluster):
        self.case = case
        self.cluster = cluster
        self.namespace = case.app.namespace
        self.faults = []
        self.answers = {}  # The latest answer to each question.
        self._tried = set()

    async def play(self):
        case = self.case
        await boot_addons(self.cluster, ADDONS)
        for action in case.registries:
            act(self.cluster.registries, RegistryAction(**action))
        if self.namespace != "default":
            await self._do([f"create namespace {self.namespace}"])
        await self._do(case.preparations)
        if case.is_later:
            await self._apply(case.healthy)
            await self.cluster.run_for(100)
            await self._examine_healthy("before the mistake")
        await self._apply(case.app)
        await self._do(case.steps)
        await self.cluster.run_for(case.seconds)
        await self.examine_broken()
        await self._try_remedy()
        await self._repair()
        await self._examine_healthy("after the repair")
        return self.faults

    async def examine_broken(self):
        problems = await self._ask_about_everything()
        broken = self._broken_workloads()
        for argument in broken:
            self._expect_cause(f"why {argument}", self.answers[argument].partition("\n")[0])
            self._check_fix(argument)
        for pod in pods_not_running(self.cluster):
            if any(f"/{each.partition('/')[2]}" in pod.owner for each in broken):
                self._expect_cause(f"what-if about {pod.pod or pod.owner}", pod.why)
        failing = [target for sender, target in self.case.healthy.requests() if await self._fails(sender, target)]
        for target in failing:
            self._expect_cause(f"why {target}", self.answers[target].partition("\n")[0])
            self._expect_cause(f"the stop about {target}", self.answers[f"stop {target}"])
        if broken or failing or problems or not self.case.mistake.may_be_harmless:
            self._expect_cause("why", self.answers[""])
        if len(problems) > 1:
            self.faults.append(f"why lists several problems: {self.answers['']}")

    async def _examine_healthy(self, when):
        problems = await self._ask_about_everything()
        failing = [target for sender, target in self.case.healthy.requests() if await self._fails(sender, target)]
        assert not failing + self._broken_workloads(), f"the application is broken {when}"
        if problems:
            self.faults.append(f"why lists a problem {when}: {self.answers['']}")

    def _expect_cause(self, question, text):
        if not re.search(self.case.pattern, text):
            self.faults.append(f"{question} does not name {self.case.pattern}: {text}")

    def _check_fix(self, argument):
        kind, _, name = argument.partition("/")
        resource = find_resource(kind)
        workload = Workload(resource.kind, self.namespace, name)
        cause = why(ClusterHistory(self.cluster), resource, workload.key, attempts=False).cause
        obj = self.cluster.get(resource, workload.key).object
        fix = fix_for(self.cluster, workload, obj, cause, is_rollout=self.case.is_later)
        if self.case.mistake.field and not re.search(self.case.mistake.field, fix.field):
            self.faults.append(f"test app does not name {self.case.mistake.field} for {argument}: {fix}")

    # -- asking -----------------------------------------------------------------------------------------

    async def _ask_about_everything(self):
        for kind in KINDS:
            for each in self._all(kind)[:OBJECTS_MAX]:
                await self._ask(f"{kind}/{each.name}")
        return (await self._ask(""))["problems"]

    async def _ask(self, wanted, **body):
        answer = await explain_object(self.cluster, {"object": wanted, "namespace": self.namespace, **body})
        if wanted:
            summary = answer["summary"]
            parts = [summary["headline"], *summary["reasons"], *(f"-> {each}" for each in summary["remedies"])]
        else:
            parts = [f"{each['objects']} {each['cause']} {each['remedy']}" for each in answer["problems"]]
        self.answers[wanted] = text = "\n".join(parts)
        named = [each for each in parts if not each.startswith(ABOUT_PREVIOUS_CONTAINER)]
        if len(set(named)) < len(named) or any(MALFORMED.search(each.partition("\n")[0]) for each in parts):
            self.faults.append(f"why {wanted} is malformed, or repeats itself: {text}")
        for command in commands_in(text):
            if command.startswith(READING) and command not in self._tried:
                self._tried.add(command)
                await self._run_printed(command)
        return answer

    async def _run_printed(self, command):
        try:
            await self.cluster.kubectl.run(command)
        except (ApiError, KubectlError) as error:
            self.faults.append(f"the printed command `kubectl {command}` fails: {error}")

    # -- the truth --------------------------------------------------------------------------------------

    def _all(self, kind):
        return [each for each in self.cluster.all(find_resource(kind)) if each.namespace == self.namespace]

    def _broken_workloads(self):
        return [f"{kind}/{each.name}" for kind in WORKLOADS for each in self._all(kind) if is_broken(each.object)]

    async def _fails(self, sender, target):
        """Whether three real requests fail. If they agree, `why` must agree with them."""
        probe = f"curl -sf -m 2 -o /dev/null {target}" if "//" in target else f"nc -z -w 2 {target.replace(':', ' ')}"
        command = f"exec -n {self.namespace} {sender} -- sh -c 'for i in 1 2 3; do {probe}; echo code=$?; done'"
        began_ns = self.cluster.sim.clock.now_ns()
        try:
            printed = await self.cluster.kubectl.run(command)
        except ApiError, KubectlError:
            return False  # The sender has no running container.
        self.answers[f"stop {target}"] = explain_failed_request(ClusterHistory(self.cluster), command, began_ns)
        results = {each != "0" for each in re.findall(r"code=(\d+)", "\n".join(printed))}
        if len(results) == 1 and {(await self._ask(target, **{"from": sender}))["failed"]} != results:
            self.faults.append(f"why {target} disagrees with a real request: {self.answers[target]}")
        return results == {True}

    # -- acting -----------------------------------------------------------------------------------------

    async def _do(self, steps):
        for step in steps:
            if isinstance(step, str):
                await self.cluster.kubectl.run(f"{step} -n {self.namespace}")
            else:
                getattr(self.cluster.faults, step[0])(step[1])
            await self.cluster.run_for(2)

    async def _apply(self, app):
        for obj in app.manifests():
            await self.cluster.apply(obj)

    async def _try_remedy(self):
        """The first complete command among the remedies for a broken workload must repair it."""
        for argument in self._broken_workloads():
            remedies = self.answers[argument].partition("\n-> ")[2]
            if not self.case.has_earlier_revision:
                remedies = re.sub("If there is an earlier revision.*", "", remedies)
            if start := START.search(remedies):
                self.cluster.faults.restart(start[1])
                self.case.repairs.remove(("restart", start[1]))
            elif commands := [each for each in commands_in(remedies) if not each.startswith(READING)]:
                await self._run_printed(commands[0])
            else:
                if self.case.mistake.has_command:
                    self.faults.append(f"no command repairs {argument}: {remedies}")
                continue
            await self.cluster.run_for(400)
            if argument in self._broken_workloads():
                self.faults.append(f"the remedy does not repair {argument}: {remedies}")
            return

    async def _repair(self):
        case = self.case
        added = [key for key in case.app.objects if key not in case.healthy.objects]
        await self._do([*case.repairs, *(f"delete {kind} {case.app.name(role)}" for role, kind in added)])
        await self._apply(case.healthy)
        await self.cluster.run_for(5)
        if case.healthy.workload("db") != case.app.workload("db"):  # A StatefulSet keeps a Pod that is not ready.
            await self._do([f"delete pod {case.app.name('db')}-0 --ignore-not-found"])
        for _ in range(40):
            await self.cluster.run_for(30)
            if not self._broken_workloads():
                break
        await self.cluster.run_for(90)


def commands_in(text):
    """The commands that can be run as they are printed."""
    return [each for each in COMMAND.findall(text) if not PLACEHOLDER.search(each)]


def is_broken(workload):
    status = workload["status"]
    if workload["kind"] == "DaemonSet":
        counts = {status.get(name, 0) for name in ("numberReady", "updatedNumberScheduled")}
        return counts != {status["desiredNumberScheduled"]}
    counts = {status.get(name, 0) for name in ("replicas", "readyReplicas", "updatedReplicas")}
    return counts != {workload["spec"]["replicas"]}
