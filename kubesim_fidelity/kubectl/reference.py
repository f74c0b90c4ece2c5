"""Makes docs/reference/kubectl.md: the verbs and flags of the built-in kubectl, and where it differs."""

from __future__ import annotations

import sys
from collections import Counter
from typing import NamedTuple

from kubesim.kubectl.help import spelling, usage_of
from kubesim.kubectl.verbs import Verb, root


class Known(NamedTuple):
    """A difference from the recordings: a piece of its diff, its reason, and its case once for each command."""

    sign: str
    reason: str
    cases: str


RECORDED = 665
DIFFERENT = (
    Known(
        "deleted from p-", "v1.36 adds `from NAME namespace` to `deleted`",
        "crd-apply cronjob endpoints optimistic-lock owner-gc s-multi-doc-errors s-replace-force-pod sa-admission "
        "scale-rc-rs sts sts" + " delete-basic" * 6,
    ),
    Known("creationTimestamp", "v1.36 prints no `creationTimestamp: null`", "run run" + " create-dry-server" * 3),
    Known("unchanged (dry run)", "v1.36 works the patch of `apply --dry-run=client` out", "apply-basic"),
    Known("--profile=legacy", "v1.36 has another default profile for `debug`", "debug-ephemeral debug-ephemeral"),
    Known("ConfigMapOptional", "v1.36 describes ports and volumes otherwise", "describe-pending describe-pod"),
    Known("+Namespace:", "v1.36 describes the namespace of a DaemonSet", "describe-sts-ds"),
    Known("Mountable secrets", "v1.36 describes no tokens of a ServiceAccount", "s-sa-token-secret"),
    Known("cannot delete cannot", "v1.36 says `cannot delete` once", "drain"),
    Known("no objects passed to scale", "v1.36 passes the server's error of `scale` on", "rbac-denied s-scale-sts"),
    Known("previously managed", "v1.36 warns of `rollout undo` after `apply`", "rollout-sts-ds"),
    Known("command failed", "v1.36 prints a missing flag as an error, not as a line of its log", "run"),
    Known(
        "+@@ -", "the recorded server mounts one ConfigMap more, which moves the line numbers in a refusal",
        "debug-ephemeral pod-resize s-pod-invalid-update s-replace-force-pod",
    ),
    Known("+No resources found", "our garbage collector has already deleted the Pod", "delete-basic"),
    Known("last-change-trigger-time", "the recorded kubelets report a Pod ready before its address", "describe-svc"),
    Known("(no change)", "the real server keeps the owner of a field that it then resets", "pod-resize"),
    Known("deleted context", "the kubeconfig has another path", "config"),
    Known("Vim: Warning", "the recorded line is Vim's", "edit-deploy"),
)  # fmt: skip

HEAD = """# The built-in kubectl

<!-- Made by `make reference` from kubesim/kubectl/verbs.txt and kubesim_fidelity/kubectl/reference.py. -->

kubesim has a kubectl of its own, with the words, columns and exit codes of v1.36.

| where | how |
|---|---|
| a terminal | `kubesim kubectl get pods`, if the machine has no kubectl; `kubesim kubectl --builtin …` in any case |
| a shell that touches nothing of the machine | `kubesim shell` |
| Python | `await cluster.kubectl("get pods -o wide")` |
| a step of a scenario or test | `kubectl: …` in a scenario, `await cluster.kubectl.run("…")` |

`cluster.kubectl(line, stdin="", editor=None, check=True)` returns standard output as a `str` that also has `.objects`,
`.stderr` and `.code`. An error raises `KubectlError`, unless `check=False`. `editor` is a function from text to text.
Whatever waits, waits in the cluster's time; `--request-timeout` ends a `get -w`.

A **step** returns lines, and differs so that time belongs to the scenario and a mistake stops it:

- `delete` does not wait, and `rollout status` waits only with `--watch` or `--timeout`. `wait` and `drain` wait.
- The first error is raised, with the file and line of a refused field. Warnings are not printed.
- Doing a thing twice, such as `rollout pause`, is no error; `drain` needs no `--delete-emptydir-data`.
- It has no `config`, `cp`, `edit` or `port-forward`, writes no files, and except for `-f` reads only in its folder.

## Differences

Help texts are our own. `proxy`, `plugin`, `kuberc` and `alpha` are not built, nor are the flags named as *not built*
below; each is refused by name. Other differences stand with their verbs.

Manifests are parsed as kubectl parses them, on the command line and in the browser version. Like kubectl, kubesim
rejects an unquoted `?` inside `[ ]` or `{{ }}`: write `[wget, "http://web/?q=1"]`.

Of {recorded} commands recorded on a real control plane, {same} are answered word for word
(`kubesim fidelity kubectl --builtin tests/golden/kubectl/transcripts.json.gz`). They were recorded with kubectl 1.32;
where that and v1.36 disagree, ours follows v1.36.

| commands | why they differ | cases |
|---|---|---|"""


def reference() -> str:
    """The page."""
    counts = [Counter(known.cases.split()) for known in DIFFERENT]
    lines = [HEAD.format(recorded=RECORDED, same=RECORDED - sum(count.total() for count in counts))]
    for known, count in zip(DIFFERENT, counts, strict=True):
        lines.append(f"| {count.total()} | {known.reason} | {', '.join(sorted(count))} |")
    lines += ["", "## Verbs", "", "`kubectl VERB --help` explains each flag.", ""]
    lines += ["| verb | what it does | flags |", "|---|---|---|"]
    lines += [_row(f"`{usage_of(verb).removeprefix('kubectl ')}`", verb) for verb in root().walk() if verb.function]
    lines += [
        "",
        "## Groups of flags",
        "",
        "Every verb takes *global*.",
        "",
        "| group | notes | flags |",
        "|---|---|---|",
    ]
    lines += [_row(f"*{name}*", group) for name, group in root().groups.items() if name != "steps"]
    return "\n".join(lines) + "\n"


def _row(title: str, verb: Verb) -> str:
    flags = [*(f"*{name}*" for name in verb.shares), *(f"`{spelling(flag)}`" for flag in verb.own_flags.values())]
    left_out = ", ".join(f"`--{name}`" for name in " ".join(verb.lines("!")).split())
    notes = " ".join(verb.lines("~"))
    words = filter(None, [verb.summary, notes and f"*Differs:* {notes}", left_out and f"*Not built:* {left_out}."])
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in (title, " ".join(words), " ".join(flags))) + " |"


if __name__ == "__main__":
    sys.stdout.write(reference())
