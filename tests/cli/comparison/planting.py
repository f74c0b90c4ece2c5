"""Faults for kubesim's timers and rules. Each function returns one that plants the fault with a `MonkeyPatch`."""

from pkgutil import resolve_name

from kubesim.flags.extra_config import ExtraConfig

GRACE = "controller-manager.node-monitor-grace-period"


def value(target, new):
    return lambda patch: patch.setattr(f"kubesim.{target}", new)


def returns(target, result):
    return value(target, lambda *_, **__: result)


def result(target, change):
    """Changes what a function returns."""
    original = resolve_name(f"kubesim.{target}")
    return value(target, lambda *arguments, **keywords: change(original(*arguments, **keywords)))


def flag(key, text):
    """Sets a flag that the scenario does not ask for."""
    return returns("cluster.sim_cluster.checked_flags", ExtraConfig({key: text}))


def grace_period(change):
    target = "kubelet.container.container_killer.ContainerKiller._stop"
    stop = resolve_name(f"kubesim.{target}")
    return value(
        target, lambda self, pod, container, seconds, *rest: stop(self, pod, container, change(seconds), *rest)
    )
