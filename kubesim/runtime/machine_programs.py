"""Programs and files that exist only on a node: `crictl`, `systemctl`, `journalctl` and /var/log/pods.

`crictl ps`, `pods`, `images` and `logs` print the real columns, and `systemctl` and `journalctl` print systemd's
output for the kubelet. /var/log/pods has a file in CRI log format for each container instance, generated when it is
read. If that is the first read of the log, the program runs without Service variables. Reading a file cannot wait,
so a log with a long backlog ends with a notice until the backlog is computed; `crictl logs` waits for it.
Upstream: cmd/crictl in kubernetes-sigs/cri-tools, BuildContainerLogsDirectory in pkg/kubelet/kuberuntime.
Not supported: crictl's mutating commands, and output formats other than tables.
"""

import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from functools import partial
from itertools import groupby

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.api.session import STDERR, STDOUT
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.environment import LINK, File, Programs, generated_file
from kubesim.containers.log import STEPS_PER_TURN, ContainerLog
from kubesim.containers.log_file import Entry
from kubesim.containers.program import ERR, OUT, Program, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import Result, Tool, flags_of, number_of, options_of, plain
from kubesim.containers.shell.work import SLICE_STEPS
from kubesim.runtime.cri import CriError
from kubesim.runtime.journal import KUBELET_PID, UNIT, Journal
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock
from kubesim.sim.clock import format_seconds

# Tables show only a prefix of each ID.
ID = re.compile("[0-9a-f]{64}")
ID_LENGTH = 13
CELL_MIN = 20
PADDING = 3
CRICTL_ONLY = "It supports `ps`, `pods`, `images` and `logs`."
Row = tuple[str, ...]
HEADS: dict[str, Row] = {
    "ps": ("CONTAINER", "IMAGE", "CREATED", "STATE", "NAME", "ATTEMPT", "POD ID", "POD", "NAMESPACE"),
    "pods": ("POD ID", "CREATED", "STATE", "NAME", "NAMESPACE", "ATTEMPT", "RUNTIME"),
    "images": ("IMAGE", "TAG", "IMAGE ID", "SIZE"),
}
NAMES = ("kubelet", "kubelet.service")
INACTIVE = 3
STATUS_LINES = 10
COMMAND = "/usr/bin/kubelet --kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml"
SYSTEMCTL_ONLY = (
    "The only unit is kubelet. It supports status and is-active, and in `kubesim ssh` also start, stop and restart."
)
FOLDER = "/var/log/pods"
INCOMPLETE = b"kubesim: the rest of this log is still being computed; read the file again, or use `crictl logs`\n"


def machine_programs(runtime: RuntimeService, clock: Clock, journal: Journal) -> Programs:
    """The programs of the node that `runtime` runs on."""
    return {
        "/usr/bin/crictl": crictl_of(runtime, clock),
        "/usr/bin/journalctl": journalctl_of(journal),
        "/usr/bin/sudo": sudo,
        "/usr/bin/systemctl": systemctl_of(journal),
    }


def sudo(shell: Shell, words: Sequence[str]) -> Program:
    """Runs a command; the user on a node is already root."""
    words = options_of(words, "EHins", leading=True).words
    if words and "=" in words[0]:
        words = ["env", *words]
    return (yield from shell.run_words(words or ["sh"]))


def crictl_of(runtime: RuntimeService, clock: Clock) -> Tool:
    """`crictl` for the containers and images of one runtime."""

    def crictl(shell: Shell, words: Sequence[str]) -> Program:
        if words and words[0] == "logs":
            return (yield from _logs(runtime, shell, words[1:]))
        try:
            return (yield from plain(report)(shell, words))
        except (PatternError, TooComplexError) as error:
            yield Write(ERR, f"crictl: {error}\n".encode())
            return 1

    def report(_shell: Shell, words: Sequence[str]) -> Result:
        given = options_of(words, "aqp:", "all quiet name= pod=")
        options = {name if name == "name" else name[0]: value for name, value in given.pairs}
        is_named = partial(LimitedMatcher().contains, options.get("name", ""))
        verb = given.words[0] if given.words else ""
        if verb not in HEADS:
            raise NotSimulatedError(f"the command {verb}" if verb else "this usage", CRICTL_ONLY)
        if len(given.words) > 1:
            raise NotSimulatedError(f"an argument of {verb}", "Filter the output with `grep`.")
        if not runtime.is_up:
            return Result("", f"FATA[0000] {runtime.unavailable()}\n", 1)
        now_ns = clock.now_ns()
        head = HEADS[verb]
        if verb == "ps":
            rows = _containers(runtime, now_ns, options.get("p", ""), is_named, is_all="a" in options)
        elif verb == "pods":
            rows = _pods(runtime, now_ns, is_named)
        else:
            rows = _images(runtime)
        if "q" in options:
            return Result("".join(f"sha256:{row[2]}\n" if verb == "images" else f"{row[0]}\n" for row in rows))
        return Result(table([head, *(tuple(ID.sub(_short, cell) for cell in row) for row in rows)]))

    return crictl


def _containers(
    runtime: RuntimeService, now_ns: int, pod_id: str, is_named: Callable[[str], bool], *, is_all: bool
) -> list[Row]:
    """The rows of `crictl ps`, newest first."""
    found: list[tuple[int, Row]] = []
    for pod in map(runtime.pod_status, runtime.pods()):
        sandboxes = {each.id: each for each in pod.sandboxes}
        for each in pod.containers:
            sandbox = sandboxes[each.sandbox_id]
            is_wanted = is_all or each.state is ContainerState.RUNNING
            if not (is_wanted and is_named(each.name) and sandbox.id.startswith(pod_id)):
                continue
            created_ns = each.started_ns or sandbox.created_ns
            image = each.image_ref.partition("sha256:")[2] or each.image
            row = (
                each.id, image, _ago(now_ns - created_ns), each.state.value.capitalize(),
                each.name, str(each.attempt), sandbox.id, sandbox.name, sandbox.namespace,
            )  # fmt: skip
            found.append((created_ns, row))
    return [row for _, row in sorted(found, key=lambda each: -each[0])]


def _pods(runtime: RuntimeService, now_ns: int, is_named: Callable[[str], bool]) -> list[Row]:
    """The rows of `crictl pods`, newest first."""
    sandboxes = [each for uid in runtime.pods() for each in runtime.pod_status(uid).sandboxes if is_named(each.name)]
    return [
        (
            each.id, _ago(now_ns - each.created_ns), "Ready" if each.ready else "NotReady", each.name,
            each.namespace, str(each.attempt), "(default)",
        )
        for each in sorted(sandboxes, key=lambda each: -each.created_ns)
    ]  # fmt: skip


def _images(runtime: RuntimeService) -> list[Row]:
    rows = []
    for image in runtime.list_images():
        name, at, _ = image.name.partition("@")
        tag = "<none>"
        if not at:
            name, _, tag = name.rpartition(":")
        digest = image.ref.partition("sha256:")[2]
        rows.append((name, tag, digest, human_size(image.size_bytes)))
    return sorted(rows)


def _logs(runtime: RuntimeService, shell: Shell, words: Sequence[str]) -> Program:
    """`crictl logs`, with --tail."""
    options = options_of(words, "", "tail=")
    tail = number_of(dict(options.pairs).get("tail", "-1"))
    if len(options.words) != 1 or not options.words[0]:
        return (yield from _fatal("ID cannot be empty"))
    if not runtime.is_up:
        return (yield from _fatal(runtime.unavailable()))
    log = _find_log(runtime, options.words[0])
    if log is None:
        message = f'an error occurred when try to find container "{options.words[0]}": not found'
        return (yield from _fatal(CriError("NotFound", message)))
    target_ns = log.requested_ns
    while not log.advance(target_ns, STEPS_PER_TURN):
        yield from shell.work.spend(SLICE_STEPS)
        shell.work.reset()  # The work is the container's, so it must not slow this session down.
    first = 0 if tail < 0 else max(0, len(log.entries) - tail)
    for stream, entries in groupby(log.entries.since(first), lambda entry: entry.stream):
        yield Write(stream, b"".join(entry.data for entry in entries))
    return 0


def _fatal(error: CriError | str) -> Program:
    yield Write(ERR, f"FATA[0000] {error}\n".encode())
    return 1


def _find_log(runtime: RuntimeService, id_prefix: str) -> ContainerLog | None:
    for pod in map(runtime.pod_status, runtime.pods()):
        for container in pod.containers:
            if container.id.startswith(id_prefix):
                return log_of(runtime, container)
    return None


def _short(found: re.Match[str]) -> str:
    return found[0][:ID_LENGTH]


def table(rows: Sequence[Row]) -> str:
    """Aligns columns like Go's tabwriter. The last column is not padded."""
    widths = [max(CELL_MIN, PADDING + max(map(len, column))) for column in zip(*rows, strict=True)]
    return "".join(
        "".join(cell.ljust(width) for cell, width in zip(row[:-1], widths, strict=False)) + row[-1] + "\n"
        for row in rows
    )


def _ago(age_ns: int) -> str:
    return f"{human_duration(age_ns // NANOSECONDS_PER_SECOND)} ago"


def human_duration(seconds: int) -> str:
    """Formats a duration as Docker does."""
    minutes = seconds // 60
    hours = round(seconds / 3600)
    if seconds < 2:
        return "1 second" if seconds else "Less than a second"
    if seconds < 60:
        return f"{seconds} seconds"
    if minutes < 60:
        return "About a minute" if minutes == 1 else f"{minutes} minutes"
    if hours < 48:
        return "About an hour" if hours == 1 else f"{hours} hours"
    return f"{hours // 24} days" if hours < 24 * 14 else f"{hours // 24 // 7} weeks"


def human_size(size: float) -> str:
    """Formats a size with three significant digits and decimal units."""
    for unit in ("B", "kB", "MB"):
        if size < 1000:
            return f"{size:.3g}{unit}"
        size /= 1000
    return f"{size:.3g}GB"


def systemctl_of(journal: Journal) -> Tool:
    """`systemctl status kubelet`, `systemctl is-active kubelet`."""

    def systemctl(shell: Shell, words: Sequence[str]) -> Result:
        verb, *units = flags_of(words, "l", full="l", no_pager="l")[1] or [""]
        if verb not in ("status", "is-active") or len(units) != 1 or units[0] not in NAMES:
            raise NotSimulatedError(f"`{' '.join([verb, *units])}`" if verb else "listing units", SYSTEMCTL_ONLY)
        code = 0 if journal.is_active else INACTIVE
        if verb == "is-active":
            return Result("active\n" if journal.is_active else "inactive\n", code=code)
        return Result(_status(journal, shell.unix_ns()), code=code)

    return plain(systemctl)


def journalctl_of(journal: Journal) -> Tool:
    """`journalctl -u kubelet`, with -n, -r and -f."""

    def journalctl(_shell: Shell, words: Sequence[str]) -> Program:
        pairs = options_of(words, "u:n:efrx", "unit= lines= follow reverse no-pager").pairs
        options = {name[0].replace("l", "n"): value for name, value in pairs if name != "no-pager"}
        wanted = options.get("n", str(STATUS_LINES if "f" in options else journal.count))
        if not wanted.isdecimal():
            yield Write(ERR, f"Failed to parse lines '{wanted}'\n".encode())
            return 1
        if options.get("u", NAMES[0]) not in NAMES:
            raise NotSimulatedError(f"the log of {options['u']}", "Only the kubelet has one.")
        lines = journal.lines(journal.count - int(wanted))
        seen = journal.count
        yield Write(OUT, "".join(reversed(lines) if "r" in options else lines).encode())
        while "f" in options:
            yield Sleep(1.0)
            lines = journal.lines(seen)
            seen = journal.count
            if lines:
                yield Write(OUT, "".join(lines).encode())
        return 0

    return journalctl


def _status(journal: Journal, unix_ns: int) -> str:
    since = datetime.fromtimestamp(journal.since_ns // NANOSECONDS_PER_SECOND, UTC)
    ago = _span((unix_ns - journal.since_ns) // NANOSECONDS_PER_SECOND)
    sign = "○"
    state = "inactive (dead)"
    process = ""
    if journal.is_active:
        sign = "●"
        state = "active (running)"
        process = (
            f"   Main PID: {KUBELET_PID} (kubelet)\n"
            f"     CGroup: /system.slice/kubelet.service\n             └─{KUBELET_PID} {COMMAND}\n"
        )
    return (
        f"{sign} {UNIT}\n"
        "     Loaded: loaded (/lib/systemd/system/kubelet.service; enabled; preset: enabled)\n"
        f"     Active: {state} since {since:%a %Y-%m-%d %H:%M:%S} UTC; {ago} ago\n"
        f"       Docs: https://kubernetes.io/docs/\n{process}\n"
        f"{''.join(journal.lines(journal.count - STATUS_LINES))}"
    )


def _span(seconds: int) -> str:
    """Formats a duration with its two largest units, as systemd does."""
    parts = []
    for unit, size in (("day", 86400), ("h", 3600), ("min", 60), ("s", 1)):
        number, seconds = divmod(seconds, size)
        if number:
            parts.append(f"{number} {unit}{'s' if number > 1 else ''}" if unit == "day" else f"{number}{unit}")
    return " ".join(parts[:2]) or "0s"


def log_files(runtime: RuntimeService) -> dict[str, File]:
    """The container log files under /var/log/pods, and the links to them in /var/log/containers, by path."""
    found: dict[str, File] = {}
    for uid in runtime.pods():
        pod = runtime.pod_status(uid)
        if (sandbox := pod.sandbox()) is None:
            continue
        for container in pod.containers:
            path = f"{FOLDER}/{sandbox.namespace}_{sandbox.name}_{uid}/{container.name}/{container.attempt}.log"
            found[path] = generated_file(partial(_file, runtime, container))
            link = f"/var/log/containers/{sandbox.name}_{sandbox.namespace}_{container.name}-{container.id}.log"
            found[link] = File(path.encode(), LINK)
    return found


def log_of(runtime: RuntimeService, container: Container) -> ContainerLog:
    """A container's log up to the current time."""
    inside = runtime.running_container(container)
    return inside.log(inside.bare)


def _file(runtime: RuntimeService, container: Container) -> bytes:
    log = log_of(runtime, container)
    lines = b"".join(map(_line, log.entries))
    if not log.is_behind:
        return lines
    runtime.catch_up.start(log, lambda: None, is_abandoned=lambda: container.pod_uid not in runtime.pods())
    return lines + _line(Entry(log.requested_ns, STDERR, INCOMPLETE))


def _line(entry: Entry) -> bytes:
    """Formats a CRI log line: the time, the stream, F (full line) or P (partial line), and the text."""
    seconds, rest = divmod(entry.time_ns, NANOSECONDS_PER_SECOND)
    stream = "stdout" if entry.stream == STDOUT else "stderr"
    sign = "F" if entry.data.endswith(b"\n") else "P"
    return f"{format_seconds(seconds)[:-1]}.{rest:09d}Z {stream} {sign} ".encode() + entry.data.rstrip(b"\n") + b"\n"
