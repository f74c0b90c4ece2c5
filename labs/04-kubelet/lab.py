"""The stages of the kubelet lab."""

from kubesim.api.stored import Object
from kubesim.containers.profile import Profile
from kubesim.labs import FaultSearch, Lab, Run, Stage, StudentProgram
from kubesim.testing import faults

from . import node, rules, steps
from .generated import workload
from .node import DEADLINE_SECONDS, KUBELET, NODE, SECOND_NODE
from .pods import (
    MISSING_IMAGE,
    NGINX,
    PULL_RETRY_SECONDS,
    SLEEP,
    create_pod,
    delete_pod,
    exit_container,
    expect_crash_loop,
    expect_pull_error,
    expect_pull_retries,
    expect_removed,
    expect_restarted,
    expect_started,
    expect_status,
    publish_image,
    replace_pod,
)

BROKEN = {"name": "app", "image": MISSING_IMAGE}


async def take_over_node(run: Run) -> None:
    """Replaces the built-in kubelet."""
    await node.vacate_node(run)
    await node.start_kubelet(run)


async def start_pod(run: Run, label: str, *containers: Object, **spec: object) -> Object:
    """Creates a Pod, and waits for its containers."""
    pod = await create_pod(run, label, *containers, **spec)
    await expect_started(run, pod)
    return pod


async def crash(run: Run, pod: Object, name: str, *codes: int) -> None:
    """Makes a container exit with each code in turn, and waits for each restart."""
    for code in codes:
        exit_container(run, pod, name, code)
        await expect_restarted(run, pod, name)


async def start_containers(run: Run) -> None:
    """Pods with one and with several containers, in two namespaces, and Pods that are not on this node."""
    await take_over_node(run)
    await start_pod(run, "web", NGINX)
    await create_pod(run, "not-yours", NGINX, nodeName=SECOND_NODE)
    await create_pod(run, "not-bound", NGINX, nodeName="")
    await start_pod(run, "with-sidecar", NGINX, SLEEP)
    only_args = {"name": "first", "image": "busybox:1.36", "args": ["sleep", "7200"]}
    only_command = {"name": "second", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 7200"]}
    await start_pod(run, "shop/web", only_args, only_command, NGINX)
    await run.wait(10)


async def status(run: Run) -> None:
    """Pods that run, and Pods with an image that cannot be pulled at first."""
    await take_over_node(run)
    await expect_status(run, await start_pod(run, "shop/web", NGINX, SLEEP))
    run.note_fault(f"delete the image {MISSING_IMAGE}")
    broken = [await create_pod(run, "broken", SLEEP, BROKEN), await create_pod(run, "broken-2", BROKEN, SLEEP)]
    for pod in broken:
        await expect_pull_error(run, pod)
    web = await create_pod(run, "web", NGINX)
    await expect_started(run, web, "pull-error")
    await expect_status(run, web)
    await expect_pull_retries(run)
    publish_image(run)
    for pod in broken:
        await expect_started(run, pod, "pull-error", seconds=PULL_RETRY_SECONDS + DEADLINE_SECONDS)
        await expect_status(run, pod)


async def restart_policy(run: Run) -> None:
    """Successful and failed exits under each restart policy, in the first and in the last container."""
    await take_over_node(run)
    always = await start_pod(run, "always", SLEEP, restartPolicy="Always")
    on_failure = await start_pod(run, "on-failure", NGINX, SLEEP, restartPolicy="OnFailure")
    for pod, code in ((always, 0), (on_failure, 1), (always, 1), (on_failure, 137), (always, 2)):
        await crash(run, pod, "sleep", code)
        await expect_status(run, pod)
    finishing = [(on_failure, 0, 0)]
    for name, first, last in (("first-fails", 3, 0), ("last-fails", 0, 1), ("succeeds", 0, 0)):
        finishing.append((await start_pod(run, name, NGINX, SLEEP, restartPolicy="Never"), first, last))
    for index, container in enumerate(("nginx", "sleep")):
        for pod, *codes in finishing:
            exit_container(run, pod, container, codes[index])
        for pod, *_ in finishing:
            await expect_status(run, pod)
    await run.wait(10)
    for pod, *_ in finishing:
        await expect_status(run, pod)


async def back_off(run: Run) -> None:
    """A container that exits until its delay has reached the limit. Other containers are not delayed by it."""
    run.cri_rules.append(rules.restart_waits_for_back_off)
    await take_over_node(run)
    crashing = await start_pod(run, "crashing", SLEEP, NGINX)
    for restart, code in enumerate((1, 1, 1, 0, 2, 1, 1, 1), start=1):
        if restart == 4:
            await run.wait(45)  # The delay begins at the exit, and not at the start.
        exit_container(run, crashing, "sleep", code)
        await expect_crash_loop(run, crashing, "sleep")
        if restart == 6:
            worker = await create_pod(run, "worker", SLEEP, restartPolicy="OnFailure")
            await expect_started(run, worker, "blocked-by-back-off", seconds=20)
            for pod, name in ((worker, "sleep"), (crashing, "nginx")):
                exit_container(run, pod, name, 1)
                await expect_restarted(run, pod, name, "blocked-by-back-off")
            await crash(run, worker, "sleep", 1)
            await expect_crash_loop(run, crashing, "sleep")
        await expect_restarted(run, crashing, "sleep")
    await expect_status(run, crashing)


async def termination(run: Run) -> None:
    """Containers that ignore SIGTERM, Pods that have never run, and orphans, until no Pod is left."""
    await take_over_node(run)
    web = await start_pod(run, "web", NGINX)
    await delete_pod(run, await create_pod(run, "not-yours", NGINX, nodeName=SECOND_NODE))
    for label, seconds in (("slow", 45), ("shop/web", 5)):
        pod = await start_pod(run, label, NGINX, SLEEP)
        await expect_status(run, pod)
        await delete_pod(run, pod, f"--grace-period={seconds}")
        await expect_removed(run, pod, "not-terminated", seconds=seconds + DEADLINE_SECONDS)
    broken = await create_pod(run, "broken", BROKEN)
    await expect_pull_error(run, broken)
    never_run = [await create_pod(run, "short-lived", NGINX), broken]
    for pod in never_run:
        await delete_pod(run, pod, "--grace-period=10")
    for pod in never_run:
        await expect_removed(run, pod, "not-terminated", seconds=10 + DEADLINE_SECONDS)
    new_web = await replace_pod(run, web)
    await expect_removed(run, web, "orphaned-pod")
    await expect_started(run, new_web)
    await expect_status(run, new_web)
    last = await start_pod(run, "last", SLEEP)
    job = await start_pod(run, "job", SLEEP, restartPolicy="Never")
    exit_container(run, job, "sleep", 0)
    for pod in (last, job):
        await expect_status(run, pod)
    for pod in (job, new_web, last):
        await delete_pod(run, pod, "--force")
        await expect_removed(run, pod, "orphaned-pod")


async def heartbeats(run: Run) -> None:
    """The Lease stays fresh without Pods and while a container takes long to stop. The Node becomes Ready again."""
    await take_over_node(run)
    with node.checking_heartbeats(run):
        await run.wait(50)
        slow = await start_pod(run, "slow", SLEEP, terminationGracePeriodSeconds=40)
        await delete_pod(run, slow)
        await expect_removed(run, slow, "not-terminated", seconds=40 + DEADLINE_SECONDS)
        for condition in ("Unknown", "False", "Unknown"):
            await node.mark_not_ready(run, condition)
            await node.expect_node_ready(run)


async def adoption(run: Run) -> None:
    """The kubelet is killed during a back-off. While it is down, containers exit and Pods are created and deleted."""
    run.cri_rules.append(rules.restart_waits_for_back_off)
    await take_over_node(run)
    web, old, deleted = [await start_pod(run, name, NGINX) for name in ("web", "old", "deleted")]
    worker, crashing = [await start_pod(run, name, SLEEP) for name in ("worker", "crashing")]
    job, done = [await start_pod(run, name, SLEEP, restartPolicy="Never") for name in ("job", "done")]
    exit_container(run, done, "sleep", 2)
    await crash(run, worker, "sleep", 1)
    await crash(run, crashing, "sleep", 1, 1, 1, 1)
    exit_container(run, crashing, "sleep", 1)
    await run.wait(45)

    node.kill_kubelet(run)
    exit_container(run, worker, "sleep", 1)
    exit_container(run, job, "sleep", 0)
    await delete_pod(run, old, "--force")
    await delete_pod(run, deleted)
    new = await create_pod(run, "new", NGINX)
    await node.start_kubelet(run)
    with node.checking_heartbeats(run):
        for pod in (old, deleted):
            await expect_removed(run, pod, "not-adopted")
        await expect_started(run, new, "not-adopted")
        for pod in (worker, crashing):
            await expect_restarted(run, pod, "sleep", "not-adopted")
        for pod in (web, worker, crashing, job, done, new):
            await expect_status(run, pod, "not-adopted")
    await interrupt_starts(run)


async def interrupt_starts(run: Run) -> None:
    """The kubelet is killed between two CRI calls, while it starts a Pod and while it restarts a container."""
    rule = "not-adopted"
    for label, method in (("sandbox-only", "RunPodSandbox"), ("created-only", "CreateContainer")):
        async with node.restarting_after(run, method, "not-started"):
            pod = await create_pod(run, label, NGINX, SLEEP)
        await expect_started(run, pod, rule)
        await expect_status(run, pod, rule)
    async with node.restarting_after(run, "CreateContainer", "not-restarted"):
        exit_container(run, pod, "sleep", 1)
    await expect_restarted(run, pod, "sleep", rule)
    await expect_status(run, pod, rule)


async def fault_search(run: Run) -> None:
    """The life of one Pod and a correction of the Node, which are repeated with one fault after another."""
    rule = "stuck-after-fault"
    await take_over_node(run)
    web = await create_pod(run, "web", NGINX)
    await expect_started(run, web, rule)
    await expect_status(run, web, rule)
    exit_container(run, web, "nginx", 1)
    await expect_restarted(run, web, "nginx", rule)
    await expect_status(run, web, rule)
    await delete_pod(run, web)
    await expect_removed(run, web, rule)
    await node.mark_not_ready(run, "Unknown")
    await node.expect_node_ready(run, rule)
    await node.expect_heartbeat(run, rule)


FAULTS = (
    faults.crash_after_each_write() | faults.lost_answers() | faults.refused_writes() | faults.away_during_each_step()
)

LAB = Lab(
    programs=[StudentProgram(KUBELET, "python kubelet.py", host=NODE)],
    cluster={
        "nodes": 1,
        "behavior": Profile("kubelet-lab", missing_images=(MISSING_IMAGE,)),
        "without": ["proxy", "scheduler", "controller-manager", "ServiceAccount"],
    },
    rules=[rules.writes_own_objects, rules.status_is_true, rules.deletion_is_safe],
    cri_rules=[rules.sandbox_is_needed, rules.container_matches_spec, rules.start_is_allowed, rules.stop_is_allowed],
    stages=[
        Stage(start_containers, workload=workload(steps.START)),
        Stage(status, workload=workload(steps.STATUS), must_keep_running=True),
        Stage(restart_policy, workload=workload(steps.RESTART_POLICY)),
        Stage(back_off, workload=workload(steps.BACK_OFF)),
        Stage(termination, workload=workload(steps.TERMINATION)),
        Stage(heartbeats, workload=workload(steps.HEARTBEATS)),
        Stage(adoption, workload=workload(steps.ADOPTION)),
        Stage(fault_search, search=FaultSearch(FAULTS, runs=18)),
    ],
)
