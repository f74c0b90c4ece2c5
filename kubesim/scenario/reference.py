"""The field reference of scenario files, generated from their models.

python -m kubesim.scenario.reference > docs/reference/scenarios.md
"""

import re
from annotationlib import Format, get_annotations
from collections.abc import Iterator
from typing import Any, Literal, get_args, get_origin

from pydantic import BaseModel
from pydantic_core import PydanticUndefined

from kubesim.scenario.experiment.schema import Experiment
from kubesim.scenario.experiment.settings import Setting
from kubesim.scenario.spec.model import DEPRECATED
from kubesim.scenario.spec.parameters import Parameter
from kubesim.scenario.spec.schema import Scenario

INTRODUCTION = """\
# Scenario files

A scenario is a directory with a `scenario.yaml`, the manifests that it applies, and a `lesson.md`. The file describes
the cluster, the steps with their times, and the expected results. `kubesim new scenario FOLDER` creates a small working
one, `kubesim run FOLDER` runs it, and `kubesim scenarios show node-failure` shows one from the library.
If a built-in lesson has the name of your directory, write `./FOLDER`.

- Durations are written as for kubectl: `90`, `90s`, `1m30s`, `2h`, `7d`, `250ms`. Times count from the end of the
  cluster's boot.
- `kubectl` in a step is [the built-in one](kubectl.md), whose page says which commands wait.
  File paths are relative to the scenario's directory.
- A *check* is a condition on objects of the cluster, in an expectation or in a step's `when`. It cannot select
  custom resources. A `when` sees the writes of the steps before it.
- An expectation begins after the writes of a step at its `from`, and ends before those of a step at its `by`.
- A crashed node's Pods still show as Ready for 50 s, which meets an `eventually`. Check a recovery with `stays`.
- `--set FIELD=VALUE` changes a field below `spec` for one run: `--set cluster.nodes=5`, `--set steps.1.at=30s`.
  The value is YAML, as in the file, except that `09` and `1e3` stay text. To keep `1.10`, `010` or `no` as text, quote
  it twice: `--set "parameters.TAG='1.10'"`.
- Unknown fields are errors, and so is confusing a string with a number or a boolean in a check: a condition's status
  is a string, so write `"False"` with quotes. All errors in a file are reported at once, each with its line.
- A check that can never match is an error: an unknown field or test, a value that the field cannot have
  (`status.phase: running`), or a condition in the wrong case (`conditions[ready]`).
  An absent object is no error. But an expectation that never selects an object fails if an object differs from its
  selection only in case, in punctuation, or in a namespace that you have omitted. Without such an object, it may
  leave the run with [no verdict](no-verdict.md).
- An omitted count in a workload's `status` equals 0. Two omitted counts do not equal each other, so that a new workload
  does not appear to be ready. An omitted `unschedulable`, `paused`, `hostNetwork`, `hostPID` or `hostIPC` equals false.
  Test other omitted fields with `exists: false`; an omitted list fails `every`.
- `matches` tests only strings, and `contains` only strings and lists.

This page is generated: `make reference`.

## Example

```yaml
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: scale-up}
spec:
  title: Scaling up
  until: 1m
  steps:
    - kubectl: create deployment web --image=nginx --replicas=2
    - at: 30s
      kubectl: scale deployment/web --replicas=4
  expect:
    - say: there are at most two Pods at first
      never: {get: pods, selector: app=web, count: {min: 3}}
      by: 30s
    - say: four Pods are ready within 15 s
      eventually: {get: deployment/web, where: {status.readyReplicas: 4}}
      by: 45s
```

## Questions and stops

[Stops](../stops.md) shows how to write a step's sentences and questions. Their fields are under [Stop](#stop) and
[Question](#question).

## Quotes in YAML

In a scenario, an exercise or a course, put a sentence in quotes in these cases:

| the sentence | write |
|---|---|
| begins with `{`, `[`, `*` or a backtick | `say: "{pods} are ready."` |
| begins with a quote | `say: '"Ready" is a condition.'` |
| has a colon before a space, or at its end | `say: "Note: the Pod waits."` |
| has `#` after a space, which starts a comment | `say: "Pod #2 waits."` |
| is inside `{ }` or `[ ]`, and has a comma or a bracket | `choices: ["Yes, at once", Never]` |

An error names the line, and a sentence that a `#` cuts short gets a warning. A comma inside `[ ]` gets neither: it
starts another item. The indented lines below `say: >-` never need quotes.

## Commands that never finish

A step waits for its commands, also beyond `until`, and so do the expectations without `by`.
If a command is meant to be blocked, such as a `drain` by a
PodDisruptionBudget, add `interruptAfter: 30s` to the step. Otherwise it is interrupted two hours after `until`, unless
its own `--timeout` ends it, and the run exits with 1.
An experiment, a changed lesson and a step with `mayFail` continue.

## Parameters and loops

```yaml
spec:
  parameters:
    replicas: {title: The number of replicas, default: 6, min: 1, max: 12}
    grace: {title: The grace period, default: 50s, values: [20s, 50s, 2m]}
  cluster:
    extraConfig: {controller-manager.node-monitor-grace-period: "${grace}"}
```

`kubesim run FOLDER --set replicas=3` changes a [parameter](#parameter), and `kubesim scenarios show` lists them.
`${NAME}` is replaced everywhere below `spec`, and in the manifests that steps read with `-f`, but not with `-k`. Other
names are left for the shell. In a manifest, the value is inserted as text, so `"${NAME}"` is always a string. To keep
the manifest valid for kubectl, put the placeholder in a comment, which applies only to runs that change the parameter.
After a field or a list item, it replaces the value. On a separate line, it adds a field:

```yaml
replicas: 6  # kubesim: ${replicas}
# kubesim: minReadySeconds: ${delay}
```

`min` and `max` are whole numbers or durations, so list CPU amounts in `values`. Put a value such as `on` or `1.30` in
quotes: YAML reads them as `true` and `1.3`.

The short form `parameters: {NODES: 3}` allows any value, and does not reach manifests. Exercises have only this form.

```yaml
spec:
  steps:
    - forEach: {NODE: nodes}        # or a list: {ZONE: [a, b]}
      steps:
        - {after: 10s, kubectl: "drain ${NODE} --ignore-daemonsets"}
        - {fault: {restart: "${NODE}"}}
        - {after: 30s, kubectl: "uncordon ${NODE}"}
    - fault: [{crash: node-1}, {crash: node-2}]
```

A loop may have its own time and `say`. Messages and recordings number the steps after expansion, with one step for each
fault.

## Changed lessons

Written stops and expectations describe one run. If `--set` changes the cluster, the steps, the traffic or the length of
a built-in lesson, the run shows automatic stops, and lists unmet expectations as differences from the lesson. If a
parameter moves a step beyond the end, the run lasts until a minute after that step.

| scenario | `--set` changes | written stops | exit code if an expectation is not met |
|---|---|---|---|
| built-in | a parameter | only for its `stopsFor` | 0, also if a command is refused |
| built-in | only fields or short parameters | no | 1, also if a step does not get the error in its `refused` |
| your own | anything | yes, unless `stopsFor` lacks the value | 1 |

Your lesson follows the rules of a built-in one if it has `writtenForDefaults: true`, as a copy from
`kubesim new scenario --from` does.

## Scenarios that you did not write

A scenario or exercise can contain Python code for its [scheduler](scheduling.md#your-own-plugins), and read manifests
outside of its directory, also through a symbolic link. With `run --speed`, a scenario can call the `url` of a webhook.
Every command that loads one asks before it allows any of this, once for each directory. The built-in library needs no
consent, and `kubesim scenarios show` runs nothing.

| | Python, kubesim commands and URLs | files outside the directory |
|---|---|---|
| without a terminal, unless you have answered yes before | refused | read, with a warning |
| `--allow-scripts` | allowed for this command | read |
| `--untrusted`, for `run` and `sweep` | refused | refused |

A step never writes a file, and the files of `-k`, `--from-file` and similar flags must be in the directory.

For a step of a course, the question covers the course's directory, and `-f` may name any file in it. Its pages cannot
ask: unless you have answered yes, they refuse an edit that needs more than the command allowed when it started.
"""
WORDS = {"float": "number", "int": "whole number", "str": "text", "bool": "true or false", "Any": "anything"}
NAMES = {
    "Lines": "text or list of texts",
    "OpenComponent": "text",
    "Parts": "text, [Value](#value), or a list of them",
    "Questions": "[Question](#question), or a list of them",
    "Share": "share",
    "Quantity": "quantity",
    "RegistryActions": "list of [RegistryAction](#registryaction)",
    "Seconds": "duration",
    "Sentence": "text",
    "UnchangedObjects": "[Unchanged](#unchanged), or a list of them",
}
PLAIN = re.compile(r"[\w.]+")


def reference() -> str:
    """The whole page."""
    seen: set[type[BaseModel]] = set()
    models = (model for root in (Scenario, Parameter, Experiment, Setting) for model in reachable(root, seen))
    return "\n".join([INTRODUCTION, *map(section, models)])


def reachable(model: type[BaseModel], seen: set[type[BaseModel]] | None = None) -> Iterator[type[BaseModel]]:
    """Yields a model and every model that its fields refer to, in reading order."""
    seen = set() if seen is None else seen
    if model in seen:
        return
    seen.add(model)
    yield model
    for field in model.model_fields.values():
        for inner in models_in(field.annotation):
            yield from reachable(inner, seen)


def models_in(annotation: Any) -> list[type[BaseModel]]:
    """The models in a type such as `int | list[NodeSpec]`."""
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [model for part in get_args(annotation) for model in models_in(part)]


def section(model: type[BaseModel]) -> str:
    """The heading and the table of one model."""
    rows = [
        f"| `{field.alias or name}` | {type_words(model, name)} | {default_words(field)} | {field.description or ''} |"
        for name, field in model.model_fields.items()
        if field.json_schema_extra != DEPRECATED
    ]
    about = " ".join((model.__doc__ or "").split())
    return "\n".join(
        [f"## {model.__name__}\n", f"{about}\n", "| field | type | default | |", "|---|---|---|---|", *rows, ""]
    )


def type_words(model: type[BaseModel], name: str) -> str:
    """Describes a field's declared type, with links to other models."""
    annotation = model.model_fields[name].annotation
    for part in (annotation, *get_args(annotation)):  # The type itself, or a member of a union with None.
        if get_origin(part) is Literal:
            models = [f"[{found.__name__}](#{found.__name__.lower()})" for found in models_in(annotation)]
            return " or ".join([*models, *(f"`{word}`" for word in get_args(part))])
    declared = (get_annotations(each, format=Format.STRING) for each in model.__mro__)
    written = next(annotations[name] for annotations in declared if name in annotations)
    text = re.sub(r"\bNone\b", "", written).strip(" |")
    text = re.sub(r"Annotated\[(\w+), Field\(.*?\)\]", r"\1", text)
    text = re.sub(r"tuple\[str, str\]", "list of two texts", text)
    text = text.replace("dict[str, dict[str, Any]]", "map to maps")
    text = re.sub(r"dict\[\w+, ([\w |]+)\]", r"map to \1", text)
    text = re.sub(r"list\[(\w+)\]", r"list of \1", text)
    linked = {found.__name__ for found in models_in(annotation)}
    words = [NAMES.get(word) or WORDS.get(word) or linked_word(word, linked) for word in PLAIN.findall(text)]
    joined = iter(words)
    return PLAIN.sub(lambda _: next(joined), text).replace(" | ", " or ")


def linked_word(word: str, models: set[str]) -> str:
    """A link to the section of a model."""
    return f"[{word}](#{word.lower()})" if word in models else word


def default_words(field: Any) -> str:
    """Describes a field's default value."""
    if field.is_required():
        return "required"
    default = field.default
    if default in (None, "", [], {}, PydanticUndefined):
        return ""
    return f"`{str(default).lower() if isinstance(default, bool) else default}`"


if __name__ == "__main__":
    print(reference(), end="")
