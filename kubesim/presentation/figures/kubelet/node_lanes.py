"""The groups of the nodes: a kubelet, and a lane for each container. They show what is true, whatever the API says."""

import re
from collections.abc import Iterator

from msgspec.structs import replace

from kubesim.phrases import format_duration, pluralize
from kubesim.presentation.figures.cluster_state import PodView
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.kubelet.cluster_history import ClusterHistory, PodHistory
from kubesim.presentation.figures.kubelet.container_history import KEPT_MAX, POST_START, ContainerHistory, Run
from kubesim.presentation.figures.kubelet.subject import CONTAINERS_MAX, Subject
from kubesim.presentation.figures.kubelet.views import DIGITS, Action, Bracket, Branch, Check, Exit, Group, Lane, Span
from kubesim.presentation.figures.node_views import POWERED_OFF
from kubesim.presentation.picture.entries import by_number, short

MANIFESTS = "/etc/kubernetes/manifests"
SLOW_START_SECONDS = 5  # A shorter start gets no bracket.
NOTICED_SECONDS = 2  # Until then, the axis stays short enough to show the image pull.
BACK_OFF_SECONDS_MAX = 300
GRACE_SECONDS_MIN = 2  # Every container gets this long after its stop signal.
READINESS_FAILURES_MIN = 4  # Fewer are usual while a container starts.
ONLY_SLEEP = re.compile(r"(?:\S*sh -c )?sleep (\d{1,6})")


def node_groups(history: ClusterHistory, subject: Subject, focus: Focus) -> Iterator[Group]:
    """Yields the nodes that the subject names, and then the other nodes of its Pods."""
    for key in dict.fromkeys([*subject.nodes, *sorted((pod.node for pod in subject.pods), key=by_number)]):
        name = short(key)
        pods = [pod for pod in subject.pods if pod.node == key]
        lanes = [lane for pod in pods for lane in _pod_lanes(pod, subject, focus, history.now)]
        if focus.mark == "plan" and lanes and (seconds := history.nodes[key].shutdown_seconds):
            label = f"may delay a shutdown by {format_duration(seconds)}"
            lanes[-1] = replace(lanes[-1], brackets=[Bracket("plan", history.now, history.now + seconds, label)])
        processes = {"actor": f"kubelet/{name}", "runtime": f"runtime/{name}"}
        outages = [span for target in (name, *processes.values()) for span in history.outages.get(target, ())]
        is_off = history.outage(name) == POWERED_OFF
        is_static = any(pod.is_static and not pod.is_terminated for pod in pods)
        yield Group(
            key,
            f"on {name}",
            lanes,
            actor="kubelet",
            runtime="" if is_static else "runtime",
            manifest=MANIFESTS if is_static and not focus.is_asking else "",
            outages=outages,
            down=[part for part, target in processes.items() if is_off or history.outage(target)],
        )


def lane_key(pod: PodHistory, container: str) -> str:
    """Identifies the lane of a container. A later Pod can have the same name."""
    return f"{pod.view.key} {pod.created:g} {container}"


def _pod_lanes(pod: PodHistory, subject: Subject, focus: Focus, now: float) -> Iterator[Lane]:
    for place, (name, container) in enumerate(list(pod.containers.items())[-CONTAINERS_MAX:]):
        runs = container.runs
        starts = [Action("start", run.began, "restart" if run.number else "start") for run in runs if run.is_recorded]
        brackets = list(_brackets(pod, container, now))
        could_replace = not pod.is_initial and pod.node not in subject.nodes
        if runs and could_replace and subject.outage is not None and pod.created >= subject.outage:
            label = f"{format_duration(runs[0].began - subject.outage)} until it runs"
            brackets.append(Bracket("start-time", subject.outage, runs[0].began, label))
        is_named = not pod.owners[0] and not place
        role = _role(container)
        lane = Lane(
            lane_key(pod, name),
            pod.view.key,
            short(pod.view.key) if is_named else name,
            f"{role}: {name}".removeprefix("container: ") if is_named else role,
            None if place else replace(_true_view(pod, now), letter=pod.letter),
            pod.view.colour,
            [*container.waits, *(span for run in runs for span in _spans(run))],
            _hooks(container),
            [*starts, *container.signals],
            [check for run in runs for check in _checks(run)],
            _exits(pod, container),
            brackets,
            "" if focus.mark in ("policy", "rule") else _rule(container),
            list(_branches(pod, container, focus.mark)),
        )
        yield _with_plan(lane, pod, container, now) if focus.mark == "plan" and not subject.nodes else lane


def _role(container: ContainerHistory) -> str:
    if not container.is_init:
        return "container"
    return "sidecar" if container.is_sidecar else "init"


def _true_view(pod: PodHistory, now: float) -> PodView:
    """Returns the Pod in the state of its containers."""
    containers = [each for each in pod.containers.values() if _role(each) != "init"]
    running = [run for each in pod.containers.values() if (run := each.running)]
    latest = [each.runs[-1] for each in containers if each.runs and not each.is_init]
    if pod.is_terminated and any(run.grace or not run.is_recorded for run in running):
        return replace(pod.view, state="terminating", caption="terminating")
    if not running and latest and pod.finished is not None and all(run.code == 0 for run in latest):
        return replace(pod.view, state="completed", caption="completed")
    if not running and (latest or pod.view.state == "stopped"):
        return replace(pod.view, state="stopped", caption="stopped")
    is_ready = all(run.readiness[-1][1] and now >= run.began + run.startup_seconds for run in running)
    has_hook = any(hook.ended is None and hook.label == POST_START for each in containers for hook in each.hooks)
    if is_ready and not has_hook and all(each.running for each in containers):
        return replace(pod.view, state="ready", caption="running")
    return replace(pod.view, state="starting", caption="not ready")


def _spans(run: Run) -> Iterator[Span]:
    loaded = round(run.began + run.startup_seconds, DIGITS)
    if run.startup_seconds:
        yield Span("starting", run.began, loaded if run.ended is None else min(loaded, run.ended), "starting")
    ends = [*(time for time, _ in run.readiness[1:]), run.ended]
    for (began, is_ready), ended in zip(run.readiness, ends, strict=True):
        if ended is not None and ended < loaded:
            continue
        if is_ready:
            yield Span("running", max(began, loaded), ended, "running")
        else:
            yield Span("starting", max(began, loaded), ended, "running, not ready", "running")


def _checks(run: Run) -> Iterator[Check]:
    for kind, checks in run.probes.items():
        was_ready = any(is_ready for _, is_ready in run.readiness[:-1])
        if kind != "readiness" or was_ready or len(checks) >= READINESS_FAILURES_MIN:
            yield from checks


def _exits(pod: PodHistory, container: ContainerHistory) -> list[Exit]:
    exits = [
        Exit(run.ended, _exit_label(run), run.code != 0 or run.failed_probe)
        for run in container.runs
        if run.ended is not None
    ]
    if exits and exits[-1].is_failure and pod.finished is not None and not pod.is_terminated:
        exits[-1] = replace(exits[-1], outcome="not restarted")
    return exits


def _exit_label(run: Run) -> str:
    if run.code is None:
        return ""
    if run.failed_probe:
        return "killed"
    return run.reason if run.reason in ("OOMKilled", "StartError") else f"exit {run.code}"


def _brackets(pod: PodHistory, container: ContainerHistory, now: float) -> Iterator[Bracket]:
    if not container.runs:
        return
    run = container.runs[-1]
    is_over = run.ended is not None
    if run.grace and run.grace[1] > GRACE_SECONDS_MIN and (pod.is_terminated or (run.failed_probe and not is_over)):
        began, seconds = run.grace
        yield Bracket("deadline", began, began + seconds, f"grace period {format_duration(seconds)}", is_over)
        if (extra := int(run.kill_due - began - seconds + 0.01)) > 0:
            yield Bracket("deadline", began + seconds, run.kill_due, f"+{extra} s", is_over)
        return
    for wait in container.waits[-1:]:
        if wait.kind == "wait" and wait.ended and round(wait.ended - wait.began) == BACK_OFF_SECONDS_MAX:
            yield Bracket("deadline", wait.began, wait.ended, "the maximum")
    checks = run.probes.get("startup")
    if checks and checks[0].result == "failed":
        threshold = container.probe("startup").get("failureThreshold") or 3
        due = checks[-1].at + (threshold - len(checks)) * checks[0].period
        if checks[-1].result == "failed" and not is_over and len(checks) < KEPT_MAX:
            yield Bracket("deadline", run.began, due, f"limit: {pluralize(threshold, 'failure')}")
    is_noticeable = run.number or now - run.began >= NOTICED_SECONDS
    if run.startup_seconds >= SLOW_START_SECONDS and is_noticeable and not pod.is_terminated:
        label = f"needs {format_duration(run.startup_seconds)} to start"
        yield Bracket("start-time", run.began, round(run.began + run.startup_seconds, DIGITS), label)


def _hook_seconds(container: ContainerHistory) -> float | None:
    """Returns how long the preStop hook takes: 0 without one, and None unless it only sleeps."""
    hook = (container.spec.get("lifecycle") or {}).get("preStop")
    if not hook:
        return 0
    if hook.get("sleep"):
        return float(hook["sleep"].get("seconds", 0))
    found = ONLY_SLEEP.fullmatch(" ".join((hook.get("exec") or {}).get("command") or ()))
    return float(found[1]) if found else None


def _hooks(container: ContainerHistory) -> list[Span]:
    hooks = list(container.hooks)
    run = container.running
    if run and run.grace and hooks and hooks[-1].ended is None and (seconds := _hook_seconds(container)):
        began = hooks[-1].began
        hooks.append(Span("plan", began, began + seconds, f"preStop hook: {seconds:g} s"))
        hooks[-2] = replace(hooks[-2], label="")
    return hooks


def _with_plan(lane: Lane, pod: PodHistory, container: ContainerHistory, now: float) -> Lane:
    """Adds how the kubelet would begin to stop the container now."""
    seconds = _hook_seconds(container)
    if seconds is None or not container.running or container.running.grace:
        return lane
    grace = pod.object["spec"].get("terminationGracePeriodSeconds", seconds)
    hooks = [Span("plan", now, now + seconds, "first the preStop hook")] if seconds else []
    label = f"then {container.stop_signal}" if seconds else f"no hook: {container.stop_signal}"
    has_signal = seconds <= grace and not container.is_sidecar  # A sidecar waits for the other containers.
    return replace(lane, hooks=hooks, actions=[Action("plan", now + seconds, label)] if has_signal else [])


def _branches(pod: PodHistory, container: ContainerHistory, mark: str) -> Iterator[Branch]:
    if mark not in ("policy", "rule") or not container.running or pod.is_terminated:
        return
    if rule := _rule(container) if mark == "rule" else "":
        yield Branch("rule", rule, restarts=True)
    policy = container.spec.get("restartPolicy") or pod.object["spec"].get("restartPolicy") or "Always"
    yield Branch("policy", f"{'otherwise' if rule else 'policy'}: {policy}", restarts=policy != "Never")


def _rule(container: ContainerHistory) -> str:
    rules = []
    for rule in container.spec.get("restartPolicyRules") or ():
        codes = rule.get("exitCodes") or {}
        words = "exit" if codes.get("operator") == "In" else "exit not"
        rules.append(f"{words} {', '.join(map(str, codes.get('values') or ()))} → {rule.get('action', '')}")
    return "; ".join(rules)
