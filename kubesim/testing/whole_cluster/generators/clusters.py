"""Generates the arguments of a cluster."""

from typing import Any

from hypothesis import strategies as st


def choice[Value](*values: Value) -> st.SearchStrategy[Value]:
    """One of the values. Repeat a value to make it more likely."""
    return st.sampled_from(values)


def optional(**fields: st.SearchStrategy[Any]) -> st.SearchStrategy[dict[str, Any]]:
    """A mapping without the fields for which None was drawn."""
    drawn = st.fixed_dictionaries(fields)
    return drawn.map(lambda values: {name: value for name, value in values.items() if value is not None})


RARELY = choice(False, False, False, True)
FLAGS: dict[str, st.SearchStrategy[Any]] = {
    "apiserver.default-not-ready-toleration-seconds": choice(None, 20),
    "apiserver.default-unreachable-toleration-seconds": choice(None, 0, 20, 60),
    "controller-manager.node-monitor-period": choice(None, None, "2s", "10s"),
    "controller-manager.node-monitor-grace-period": choice(None, None, "25s", "80s"),
    "controller-manager.node-eviction-rate": choice(None, None, 1),
    "controller-manager.horizontal-pod-autoscaler-downscale-stabilization": choice(None, "30s"),
    "controller-manager.leader-elect": choice(None, False),
    "controller-manager.leader-elect-lease-duration": choice(None, None, "40s"),
    "scheduler.leader-elect": choice(None, False),
    "kubelet.nodeStatusReportFrequency": choice(None, None, "1m"),
}
SLOW_RAFT = {"etcd.heartbeat-interval": 500, "etcd.election-timeout": 2500}


@st.composite
def clusters(draw: st.DrawFn) -> dict[str, Any]:
    """Arguments of the `cluster` marker, and the number of `zones`."""
    options = draw(
        optional(
            seed=st.integers(0, 255),
            nodes=choice(2, 3, 3, 4, 5),
            zones=choice(None, 2, 3),
            etcd_members=choice(None, None, None, None, 3, 3, 3, 5),
            apiservers=choice(None, None, None, 2, 3),
            rate_limits=choice(False, False, True),
            permute_seed=choice(*[None] * 12, 1, 2, 3, 4),
            extra_config=optional(**FLAGS),
        )
    )
    if "etcd_members" in options and draw(choice(False, True, True)):
        options["extra_config"] |= SLOW_RAFT
    return options
