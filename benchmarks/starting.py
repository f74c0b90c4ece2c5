"""How long a user waits for a command, as a whole process: a lesson, a start, the help, a query of the cluster."""

from statistics import median

from benchmarks.measure import Figure, now, resident_megabytes, whole_process
from benchmarks.user import new_user

RUNS = 3
COMMANDS = ("--help", "status", "why node/node-1", "kubectl --builtin get pods")
LOOKUPS = ("run --help", "manual why", "manual quorum", "scenarios list", "exercise list")


def lesson() -> list[Figure]:
    """`kubesim run node-failure`."""
    seconds, megabytes = zip(*(whole_process("run", "node-failure") for _ in range(RUNS)), strict=True)
    return [
        Figure("kubesim run node-failure, whole process", median(seconds), "CPU s"),
        Figure("kubesim run node-failure, resident", median(megabytes), "MB"),
    ]


def start() -> list[Figure]:
    """A new user's first `kubesim start`, in wall time, because the command waits for another process."""
    seconds, megabytes = zip(*(first_start() for _ in range(RUNS)), strict=True)
    return [
        Figure("kubesim start, to three Ready nodes", median(seconds), "s"),
        Figure("memory of the new cluster", median(megabytes), "MB"),
    ]


def first_start() -> tuple[float, float]:
    with new_user() as user:
        started = now()
        user.run("start")
        return now() - started, resident_megabytes(user.pid)


def commands() -> list[Figure]:
    """Short commands, with the CPU time that the cluster needs to answer them."""
    with new_user() as user:
        user.run("start")
        user.run("kubectl", "--builtin", "create", "deployment", "web", "--image=nginx", "--replicas=10")
        user.run("pause")
        user.run("step", 30)
        rounds = [{command: user.seconds(*command.split()) for command in COMMANDS} for _ in range(2 * RUNS)]
    return [Figure(f"kubesim {command}", median(each[command] for each in rounds), "CPU s") for command in COMMANDS]


def lookups() -> list[Figure]:
    """Commands that only look something up. The median leaves out the first search, which indexes the manual."""
    with new_user() as user:
        rounds = [{command: user.seconds(*command.split()) for command in LOOKUPS} for _ in range(2 * RUNS)]
    return [Figure(f"kubesim {command}", median(each[command] for each in rounds), "CPU s") for command in LOOKUPS]
