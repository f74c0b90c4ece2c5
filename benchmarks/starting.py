"""How long a user waits for a command, as a whole process: the help, a lesson, a start, a question to the cluster."""

from __future__ import annotations

from benchmarks.measure import Figure, now, whole_process
from benchmarks.user import User, new_user

RUNS = 3  # The least time counts: a busy machine only adds to it.
SERVED = ("status", "why node/node-1")


def lesson() -> list[Figure]:
    """`kubesim run node-failure`."""
    seconds, megabytes = whole_process(["kubesim.cli.main", "run", "node-failure"], RUNS)
    return [
        Figure("kubesim run node-failure, whole process", seconds, "CPU s", "≤", 1.2),
        Figure("kubesim run node-failure, resident", megabytes, "MB", "≤", 150),
    ]


def commands() -> list[Figure]:
    """`--help`, and the life of a served cluster."""
    help_seconds, _ = whole_process(["kubesim.cli.main", "--help"], RUNS)
    lives = [life() for _ in range(RUNS)]
    least = {command: min(each[command] for each in lives) for command in lives[0]}
    return [
        Figure("kubesim --help", help_seconds, "CPU s", "≤", 0.15),
        Figure("kubesim start, to three Ready nodes", least["start"], "s", "≤", 1.2),
        *(Figure(f"kubesim {command}", least[command], "s") for command in (*SERVED, "stop")),
    ]


def life() -> dict[str, float]:
    """The wall seconds of each command of a new user."""
    with new_user() as user:
        return {command: waited(user, command) for command in ("start", *SERVED, "stop")}


def waited(user: User, command: str) -> float:
    started = now()
    user.run(*command.split())
    return now() - started
