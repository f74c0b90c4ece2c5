"""Completes the last word of a command line: a verb, a flag, a kind or an object name.

The student shell calls `completions`. Other shells run `kubectl __complete WORDS`, which prints one candidate per line
and then a directive, like the real kubectl.

Upstream: k8s.io/kubectl/pkg/util/completion.
"""

import asyncio
from collections.abc import Iterable, Sequence

from kubesim.kubectl import login
from kubesim.kubectl.builder import discover, resource_for
from kubesim.kubectl.command import find_verb, parse_words
from kubesim.kubectl.errors import FAILURES, quoted
from kubesim.kubectl.session import Program, Session
from kubesim.kubectl.terminal import Terminal
from kubesim.kubectl.verbs import Flag, Verb

PATIENCE_SECONDS = 3
FILES = ":0"
NO_FILES = ":4"
FILE_FLAGS = ("filename", "kustomize", "kubeconfig", "cert", "key", "custom", *login.FILES)
WORDS = {
    "output": "custom-columns= go-template= json jsonpath= kyaml name wide yaml",
    "dry-run": "client none server",
    "cascade": "background foreground orphan",
    "restart": "Always Never OnFailure",
    "image-pull-policy": "Always IfNotPresent Never",
}
NAMES = {  # Verbs whose argument is a name without its kind.
    **dict.fromkeys(("logs", "exec", "attach", "port-forward", "debug", "top pod"), "pods"),
    **dict.fromkeys(("cordon", "uncordon", "drain", "top node"), "nodes"),
    **dict.fromkeys(("certificate approve", "certificate deny"), "csr"),
}
FIRST_ARGUMENTS = {  # Verbs that do not start with an arbitrary kind.
    "auth": "create delete deletecollection get list patch update watch",
    "rollout": "daemonsets deployments statefulsets",
    "taint": "nodes",
}
SECTIONS = {"context": "contexts", "cluster": "clusters", "user": "users", "credentials": "users"}
SCRIPTS = {
    "bash": """\
__start_kubectl() {
    local line="${COMP_LINE:0:COMP_POINT}" words found
    read -ra words <<< "$line"
    [ "${line: -1}" = " " ] && words+=("")
    found=$(kubectl __complete "${words[@]:1}" 2>/dev/null | sed '$d; s/^-[^=]*=//')
    COMPREPLY=($found)
}
complete -o default -F __start_kubectl kubectl
""",
    "zsh": """\
#compdef kubectl
_kubectl() {
    local -a found
    found=(${(f)"$(kubectl __complete "${(@)words[2,CURRENT]}" 2>/dev/null | sed '$d')"})
    if (( $#found )); then compadd -- $found; else _files; fi
}
compdef _kubectl kubectl
""",
    "fish": """\
function __kubectl_words
    set -l last (commandline -ct)
    kubectl __complete (commandline -opc)[2..-1] "$last" 2>/dev/null | sed '$d'
end
complete -c kubectl -a '(__kubectl_words)'
""",
}


async def completion(session: Session) -> None:
    """`kubectl completion bash`"""
    command = session.command
    shells = session.command.arguments
    if len(shells) != 1:
        raise command.misused("Too many arguments. Expected only the shell type." if shells else "Shell not specified.")
    if shells[0] not in SCRIPTS:
        raise command.misused(f"Unsupported shell type {quoted(shells[0])}.")
    session.out(SCRIPTS[shells[0]])


async def for_scripts(program: Program, words: Sequence[str], terminal: Terminal) -> bytes:
    """What `kubectl __complete` prints."""
    found = await completions(program, words or [""], terminal)
    return "\n".join([FILES, ""] if found is None else [*found, NO_FILES, ""]).encode()


async def completions(program: Program, words: Sequence[str], terminal: Terminal) -> list[str] | None:
    """The candidates for the last word after `kubectl`; None means to complete a file name."""
    *before, last = words
    verb = find_verb(before)[0]
    head = ""
    flag = _flag_named(verb, before[-1]) if before else None
    if flag is not None and not flag.bare:
        before.pop()
    elif last.startswith("-") and "=" not in last:
        return sorted(f"--{name}" for name in verb.flags if f"--{name}".startswith(last))
    elif flag := _flag_named(verb, last.partition("=")[0]):
        head = f"{last.partition('=')[0]}="
    is_file = flag.name in FILE_FLAGS or flag.name.endswith("file") if flag else verb.name in ("cp", "kustomize")
    if "--" in before or is_file:
        return None
    try:
        # Needs no flags and prints nothing.
        session = Session(program, parse_words([*before, "--help"]), terminal, is_step=True)
        try:
            async with asyncio.timeout(PATIENCE_SECONDS):
                found = await (_values(session, flag) if flag else _arguments(session, last))
        finally:
            await session.way.close()
    except (*FAILURES, TimeoutError):
        return []
    return sorted({head + word for word in found if (head + word).startswith(last) and word.isprintable()})


def _flag_named(verb: Verb, word: str) -> Flag | None:
    return next(
        (flag for flag in verb.flags.values() if word in (f"--{flag.name}", f"-{flag.short or flag.name}")), None
    )


async def _values(session: Session, flag: Flag) -> Iterable[str]:
    if flag.name == "namespace":
        return await _names(session, "namespaces")
    if flag.name in SECTIONS:
        return _entries(session, flag.name)
    if flag.name == "container" and (words := session.command.arguments):
        kind, _, name = words[0].rpartition("/")
        spec = (await session.send("get", await resource_for(session, kind or "pods"), session.namespace, name)).get(
            "spec", {}
        )
        spec = spec.get("template", {}).get("spec", spec)
        return [each["name"] for field in ("initContainers", "containers") for each in spec.get(field, ())]
    return WORDS.get(flag.name, "").split()


async def _arguments(session: Session, last: str) -> Iterable[str]:
    verb = session.command.verb
    given = session.command.arguments
    if verb.children and not given:
        return verb.children
    if verb.path[:1] == ("config",):
        return _entries(session, verb.name.rpartition("-")[2])
    if "/" in last:
        kind = last.partition("/")[0]
        return [f"{kind}/{name}" for name in await _names(session, kind)]
    if verb.name in NAMES:
        return [] if given else await _names(session, NAMES[verb.name])
    if "TYPE" not in verb.usage:
        return SCRIPTS if verb.name == "completion" else []
    if not given and verb.path[0] in FIRST_ARGUMENTS:
        return FIRST_ARGUMENTS[verb.path[0]].split()
    if given and verb.name == "explain":
        return []
    if given and verb.name != "auth can-i":
        return [name for name in await _names(session, given[0]) if name not in given]
    return [row.plural for row in await discover(session) if "get" in row.verbs]


def _entries(session: Session, word: str) -> list[str]:
    return [entry["name"] for entry in session.config.get(SECTIONS.get(word, "")) or ()]


async def _names(session: Session, kind: str) -> list[str]:
    row = await resource_for(session, kind)
    return [item.name for item in (await session.client.list(row, session.namespace if row.namespaced else "")).items]
