"""Describes why a container exited or could not start, from its log or the runtime's error, and from its spec."""

import json
import re
import shlex
from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.containers.commands import SHELLS
from kubesim.containers.daemons import NGINX, has_daemon_arguments
from kubesim.containers.entrypoint import main_process
from kubesim.containers.image_files import files_of
from kubesim.containers.known_images import known_image
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.parse import parse
from kubesim.containers.shell.script_analysis import simple_commands
from kubesim.kubelet.container.restart_reasons import COULD_NOT_START
from kubesim.kubelet.container.service_links import variables
from kubesim.phrases import join_names
from kubesim.sim import DecisionRecord
from kubesim.why.past.history import History
from kubesim.why.statement import SIMULATOR_LIMIT, Statement

QUOTED_LINES = 5
ERRORS_MAX = 2  # A program often logs the error, and then that it exits because of it.
CONTROL = re.compile(r"\x1b\][^\x07\x1b]*|\x1b\[[0-9;?]*[ -/]*[@-~]|[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
TIMESTAMP = re.compile(r"^\[?\d{4}[-/]\d\d[-/]\d\d[ T][\d:.,+]+(?:Z| UTC)?\]? +")
FATAL = re.compile(r"\b(?:fatal|panic|emerg)\b|error\b|exception\b", re.IGNORECASE)
FAILED = re.compile(
    r"fail|can't|cannot|could not|couldn't|unable|denied|refused|not found|no such|invalid|missing|must|required"
    r"|forbidden|read-only|not permitted|not set|timed out|bad ",
    re.IGNORECASE,
)
PATH = re.compile(r"(?<![\w/.:])/[\w.@+/-]*\w")
POSITION = re.compile(r"^\S+: (?:line )?\d+: | in /\S+:\d+$")  # The script or configuration that has the error.
BAD_PORT = re.compile(r"tcp://|_PORT\b|(?i:\bport\b.*(?:invalid|NaN|number|integer)|invalid.*\bport\b)")
EXEC = re.compile(r'exec: "(.*)": (.*)', re.DOTALL)
ARGUMENTS = re.compile(r"\$\{?[\d@*#]")  # `$1`, `$@`
READ_ONLY_KINDS = ("configMap", "secret", "projected", "downwardAPI")


class Failure(NamedTuple):
    """A container of a Pod, and the kubelet's decision that has the evidence for its failure."""

    pod: Stored
    spec: Object
    record: DecisionRecord

    @property
    def subject(self) -> str:
        """`container main of Pod db`."""
        is_init = self.spec in (self.pod.object["spec"].get("initContainers") or ())
        return f"{'init ' * is_init}container {self.spec['name']} of Pod {self.pod.name}"

    def sentence(self, predicate: str) -> str:
        """A sentence about the container."""
        return f"{self.subject[0].upper()}{self.subject[1:]} {predicate}"


def printable(text: object) -> str:
    """A program's output as one line without control characters."""
    return CONTROL.sub("", re.sub(r"[\t\n]", " ", str(text))).rstrip()


def describe_crash(past: History, failure: Failure) -> list[Statement]:
    """Returns how a container ended, and then the parts of its spec that explain that."""
    values = failure.record.values
    cause = str(values.get("cause", ""))
    if cause.startswith(COULD_NOT_START) or values.get("reason") == "RunContainerError":
        return _start_error(past, failure, printable(values.get("error") or cause.partition("(")[2][:-1]))
    if failure.record.rule.id == "kubelet.restart.new-sandbox" and cause == "exited with code 0":
        loss = values.get("loss")
        return [Statement(failure.sentence(f"was run again, after the Pod's containers {loss}."))] if loss else []
    if not cause or (cause.startswith("was killed") and " failed" not in cause):
        return []  # Its spec has changed, which is no failure.
    if not cause.startswith("exited"):
        return [Statement(failure.sentence(f"{printable(cause)}."))]
    lines = [printable(each) for each in values.get("log") or ()]
    if cause.endswith(" code 0"):
        if daemon := _daemon(failure):
            return [*_split_script(failure), daemon]
        return [*_split_script(failure), Statement("\n".join([_completion(failure), *lines[-QUOTED_LINES:]]))]
    if not lines:
        ended = Statement(failure.sentence(f"{cause}."), is_exit=True)
        return [ended, *_simulator_notice(failure), *_split_script(failure)]
    line = _telling_line(lines)
    quotation = "".join(f"\n{each}" for each in lines[min(lines.index(line), max(0, len(lines) - QUOTED_LINES)) :])
    text = failure.sentence(f'{cause} after it logged "{TIMESTAMP.sub("", line).strip()}".')
    facts = [*_split_script(failure), *_file_facts(past, failure, line), *_service_links(past, failure, lines)]
    facts += _shared_ports(failure, line)
    return [Statement(text + quotation * (len(lines) > 1), is_exit=True), *_simulator_notice(failure), *facts]


def _simulator_notice(failure: Failure) -> Iterator[Statement]:
    """Reports that the program used something that is not simulated, so that it may work on a real cluster."""
    if notice := failure.record.values.get("notice"):
        yield Statement(f'{SIMULATOR_LIMIT}, because the log has the notice "{printable(notice)}".')


def _service_links(past: History, failure: Failure, lines: list[str]) -> Iterator[Statement]:
    """Reports a variable NAME_PORT that the kubelet sets for a Service, if the program may read it as its own port."""
    log = "\n".join(lines)
    own = [each["name"] for each in failure.spec.get("env") or ()]
    program = failure.spec["image"].rpartition("/")[2].partition(":")[0]
    is_enabled = field(failure.pod.object, "spec.enableServiceLinks") is not False
    for service in past.living("Service") if is_enabled and BAD_PORT.search(log) else ():
        name = f"{service.name.upper().replace('-', '_')}_PORT"
        has_link = service.namespace == failure.pod.namespace and field(service.object, "spec.clusterIP") not in (
            None,
            "None",
        )
        value = variables(service.object).get(name) if has_link and name not in own else None
        if value and (value in log or name in log or service.name == program):
            yield Statement(
                f"Because Service {service.name} exists, the kubelet sets {name}={value} in new containers of its "
                "namespace.",
                f"If the program reads {name} as a number, set that variable yourself, or set enableServiceLinks to "
                "false.",
            )


def _shared_ports(failure: Failure, error: str) -> Iterator[Statement]:
    """Reports who else can have the port that a program could not bind."""
    spec = failure.pod.object["spec"]
    sidecars = [each for each in spec.get("initContainers") or () if each.get("restartPolicy") == "Always"]
    others = [each["name"] for each in (*sidecars, *spec["containers"]) if each is not failure.spec]
    if "address already in use" not in error.lower():
        return
    if spec.get("hostNetwork"):
        text = "With hostNetwork, it shares its ports with the node and with other such Pods there."
        yield Statement(text, "Let the program listen on another port, or remove hostNetwork.")
    elif others:
        names = f"{'container' if len(others) == 1 else 'containers'} {join_names(others)}"
        text = f"It shares the Pod's network namespace with {names}, and only one program can listen on a port."
        yield Statement(text, "Let one of the programs listen on another port, or run it in a separate Pod.")


def _telling_line(lines: list[str]) -> str:
    """The most detailed of the last lines that report an error, or else the last line with a word."""
    unindented = [each for each in lines if not each.startswith(" ")]
    for pattern, candidates in ((FATAL, unindented), (FAILED, unindented), (FAILED, lines)):
        if found := [each for each in candidates if pattern.search(each)]:
            return max(
                reversed(found[-ERRORS_MAX if pattern is FATAL else -1 :]),
                key=lambda each: len(TIMESTAMP.sub("", each)),
            )
    return next((each for each in reversed(lines) if re.search(r"\w", each)), lines[-1])


def _daemon(failure: Failure) -> Statement | None:
    """Reports a server that has moved to the background, so that process 1 has exited."""
    spec = failure.spec
    main = main_process(known_image(spec["image"]), tuple(spec.get("command") or ()), tuple(spec.get("args") or ()))
    command = None if main.is_own else next(filter(has_daemon_arguments, _commands(main.words)), None)
    if command is None:
        return None
    name = command[0].rpartition("/")[2]
    text = f"exited with code 0, because `{name}` started a server in the background"
    remedy = "Run the server in the foreground, and not as a daemon."
    if name in NGINX:
        text += ", as it does without `daemon off;`"
        remedy = f'Run nginx in the foreground: `{name} -g "daemon off;"`.'
    return Statement(failure.sentence(f"{text}. A container terminates when its main process exits."), remedy)


def _commands(words: tuple[str, ...]) -> list[tuple[str, ...]]:
    """The commands in the script of `sh -c`, or else the command itself."""
    if not (items := _script_items(words)):
        return [words]
    try:
        commands = [each[1:] if each[:1] == ("exec",) else each for each in simple_commands(parse(items[0]))]
    except ScriptError:
        return []
    return list(filter(None, commands))


def _script_items(words: tuple[str, ...]) -> tuple[str, ...]:
    """The script of `sh -c` and the items after it; none for another command."""
    if not words or words[0].rpartition("/")[2] not in SHELLS:
        return ()
    place = 1
    while place < len(words) and words[place].startswith("-"):
        place += 2 if re.fullmatch(r"-\w*o\w*", words[place]) else 1  # As in `-o pipefail`.
    return words[place:] if any(re.fullmatch(r"-\w*c\w*", each) for each in words[1:place]) else ()


def _completion(failure: Failure) -> str:
    spec = failure.spec
    known = known_image(spec["image"])
    if not spec.get("command") and not spec.get("args") and known is not None and known.is_base:
        why = f"it has no command, and the image {spec['image']} runs no server"
        return failure.sentence(f"exited with code 0, because {why}.")
    return failure.sentence("did not crash: its command finished with exit code 0, and the kubelet restarts it.")


def _split_script(failure: Failure) -> Iterator[Statement]:
    """Reports `[sh, -c, sleep, "60"]`, where the shell runs only `sleep`."""
    items = _script_items((*(failure.spec.get("command") or ()), *(failure.spec.get("args") or ())))
    if len(items) > 1 and not ARGUMENTS.search(items[0]):
        yield Statement(
            f'The shell in {failure.subject} runs only "{printable(items[0])}", the first item after -c. The items '
            "after it are not part of the script.",
            "Put the whole script in one item.",
        )


def _start_error(past: History, failure: Failure, error: str) -> list[Statement]:
    match = EXEC.search(error)
    if match is None:
        why = error.rpartition("container process: ")[2].removeprefix("error during container init: ")
        if "not a directory" in why and (target := re.search(r'to rootfs at "(.*?)"', why)):
            why = f"its mount at {target[1]} puts a directory in the place of a file, or a file in that of a directory"
            remedy = "To mount one file, set mountPath to the file's full path, and subPath to a key that exists."
            return [Statement(failure.sentence(f"cannot start, because {why}."), remedy)]
        return [Statement(failure.sentence(f"cannot start: {why}."))]
    word, why = match.groups()
    key = "command" if failure.spec.get("command") else "args"
    is_missing = "not found" in why or "no such file" in why
    if is_missing and " " in word.strip() and not word.startswith("-"):
        word, *others = failure.spec.get(key) or [word]  # With its line breaks, and without the values of variables.
        items = [*word.split(), *others]
        if re.search(r"""[;|&<>$'"*=\n]""", word):
            items = ["sh", "-c", f"{word} {shlex.join(others)}".rstrip()]
        text = f'cannot start, because `{key}` has "{printable(word)}" as one item, and no program has that name.'
        remedy = f"Give the program and each argument a separate item: `{key}: {json.dumps(items)}`."
        return [Statement(failure.sentence(text), remedy)]
    if is_missing and word.startswith("-") and key == "command":
        text = f'cannot start, because `command` replaces the image\'s entrypoint, and "{word}" is not a program.'
        return [Statement(failure.sentence(text), "Put the options in `args`, and remove `command`.")]
    if is_missing and word.startswith("-"):
        text = f'cannot start, because its image has no entrypoint, so "{word}" in `args` is run as the program.'
        return [Statement(failure.sentence(text), "`args` replaces the image's CMD. Name the program in `command`.")]
    text = f'cannot start, because the runtime cannot execute "{word}" in the image {failure.spec["image"]}: {why}.'
    return [Statement(failure.sentence(text)), *_file_facts(past, failure, f"{word} {why}", is_executed=True)]


def _file_facts(past: History, failure: Failure, error: str, *, is_executed: bool = False) -> Iterator[Statement]:
    """Reports the mount or the securityContext that applies to the path in an error. Relative paths are left out."""
    path = next(reversed(PATH.findall(POSITION.sub("", error))), "")
    mounts = [each for each in failure.spec.get("volumeMounts") or () if _is_below(path, each["mountPath"])]
    mount: Object = max(mounts, key=lambda each: len(each["mountPath"]), default={})
    volumes = failure.pod.object["spec"].get("volumes") or ()
    volume: Object = next((each for each in volumes if each["name"] == mount.get("name")), {})
    kind = next((each for each in READ_ONLY_KINDS if each in volume), "")
    security = (failure.pod.object["spec"].get("securityContext") or {}) | (failure.spec.get("securityContext") or {})
    where = f"{path} is in the volume {mount.get('name')}"
    error = error.lower()
    if mount and re.search("no such file|: not found", error) and not mount.get("subPath"):
        yield from _hidden_file(past, failure, path, mount, volume)
    elif "read-only file system" in error and (kind or mount.get("readOnly")):
        yield Statement(f"{where}, {f'and a {kind} volume is always' if kind else 'which is mounted'} read-only.")
    elif "read-only file system" in error and not mount and security.get("readOnlyRootFilesystem"):
        yield Statement(
            "Its securityContext sets readOnlyRootFilesystem, so it can write only to volumes.",
            "Mount an emptyDir volume at each directory that the program writes to.",
        )
    elif "permission denied" in error and kind and (is_executed or failure.record.values.get("exit_code") == 126):
        yield Statement(f"{where}, where it is not executable.", "Set the volume's defaultMode to 0555.")
    elif "permission denied" in error and "persistentVolumeClaim" in volume and "fsGroup" not in security:
        user = f" as user {security['runAsUser']}" if security.get("runAsUser") else ""
        yield Statement(
            f"{where}, which the container may not access{user}. The Pod sets no securityContext.fsGroup, so the "
            "volume keeps its owner and its mode.",
            "With fsGroup, the kubelet makes a volume writable for that group, but not a hostPath or NFS volume.",
        )
    elif "permission denied" in error and security.get("runAsUser") and not is_executed:
        yield Statement(f"It runs as user {security['runAsUser']} (runAsUser){f', and {where}' * bool(mount)}.")
    elif "not permitted" in error and (dropped := field(security, "capabilities.drop")):
        yield Statement(f"Its securityContext drops the capabilities {join_names(dropped)}.")


def _is_below(path: str, directory: str) -> bool:
    return f"{path}/".startswith(f"{directory.rstrip('/')}/")


def _hidden_file(past: History, failure: Failure, path: str, mount: Object, volume: Object) -> list[Statement]:
    text = f"The volume {mount['name']} is mounted at {mount['mountPath']}"
    source = past.get("ConfigMap", f"{failure.pod.namespace}/{field(volume, 'configMap.name')}")
    keys = [*(source.object.get("data") or ()), *(source.object.get("binaryData") or ())] if source else []
    names = [each["path"] for each in field(volume, "configMap.items") or ()] or keys
    content = f" It contains only {join_names(names)}." if names else ""
    if path.rpartition("/")[2] in names and path.rpartition("/")[0] == mount["mountPath"].rstrip("/"):
        return []  # The file exists, for example a script whose interpreter does not.
    if path not in files_of(known_image(failure.spec["image"])):
        return [Statement(f"{text}, and hides any files that the image has there.{content}")]
    remedy = "Mount the volume at another directory, or mount single files with subPath."
    return [Statement(f"{text}, and hides the image's {path}.{content}", remedy)]
