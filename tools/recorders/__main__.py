"""The command line: `KUBERNETES_PROGRAMS=DIRECTORY python -m tools.recorders RECORDER [NAME…]`."""

import argparse
from collections.abc import Callable, Sequence

from kubesim.origin import KUBERNETES_RELEASE
from tools.kubernetes_programs import VARIABLE, find_program, release_of
from tools.recorders import api, facts, kubectl, node_authorizer, scheduler, scheduler_defaults, timelines

RECORDERS: dict[str, Callable[[], None]] = {
    "facts": facts.record,
    "scheduler-defaults": scheduler_defaults.record,
    "node-authorizer": node_authorizer.record,
    "api": api.record,
    "scheduler": scheduler.record,
    "kubectl": kubectl.record,
}


def main(arguments: Sequence[str] | None = None) -> None:
    """Runs one recorder, if the programs have the release that kubesim emulates."""
    parser = argparse.ArgumentParser(
        prog="python -m tools.recorders",
        description=f"Replaces a recording in tests/golden. {VARIABLE} names a directory of Kubernetes programs.",
    )
    commands = parser.add_subparsers(dest="recorder", required=True)
    for name, record in RECORDERS.items():
        commands.add_parser(name, help=record.__doc__)
    some = commands.add_parser("timelines", help=timelines.record.__doc__)
    some.add_argument("names", nargs="*", choices=timelines.names(), metavar="NAME", help="default: all")
    some.add_argument("--jobs", type=int, default=1, help="how many are recorded at the same time (default: 1)")
    chosen = parser.parse_args(arguments)
    release = release_of(find_program("kube-apiserver"))
    if not release.startswith(f"{KUBERNETES_RELEASE}."):
        parser.error(f"kube-apiserver is {release}; set {VARIABLE} to the programs of {KUBERNETES_RELEASE}")
    if chosen.recorder == "timelines":
        timelines.record(chosen.names or timelines.names(), chosen.jobs)
    else:
        RECORDERS[chosen.recorder]()


if __name__ == "__main__":
    main()
