"""Generates the page of supported kinds and plugins from the tables that the components use.

python -m kubesim.cli.coverage.reference > docs/reference/coverage.md
"""

import importlib
import inspect
from collections.abc import Iterable, Iterator

from kubesim.api.resources import ALL_VERBS, API_GROUPS, SERVED, Resource
from kubesim.apiserver.admission import DEFAULT_PLUGINS as ADMISSION_PLUGINS
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.apiserver.registry.strategy import ReturnDeletedStrategy, Strategy
from kubesim.apiserver.routes import CONNECTORS, SUBRESOURCES
from kubesim.controllers.manager import ALL_CONTROLLERS
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS as SCHEDULER_PLUGINS

INTRODUCTION = """\
# Supported kinds and plugins

[fidelity.md](../fidelity.md) lists the known differences from Kubernetes. This page is generated: `make reference`.
"""
# Served by the review handlers and the token issuer instead of the registry.
ANSWERED_APART = {"token"}


def reference() -> str:
    """The whole page."""
    return "\n".join([INTRODUCTION, *kinds(), *admission(), *controllers(), *scheduler()]) + "\n"


def kinds() -> Iterator[str]:
    """A table for each API group."""
    yield "## Kinds\n"
    yield (
        "*Verbs*: all means create, delete, deletecollection, get, list, patch, update and watch. *Rules*: own means "
        "that the kind has validation, defaults, update rules or errors beyond those of its schema and metadata. Every "
        "kind has server-side apply, dry-run, field validation, selectors, Tables and `kubectl explain`.\n"
    )
    for group, versions in API_GROUPS:
        yield f"### {group or 'core'}\n"
        yield "| kind | version | verbs | subresources | rules | columns |"
        yield "|---|---|---|---|---|---|"
        rows = (row for row in SERVED if row.group == group and row.version in versions)
        for row in sorted(rows, key=lambda row: (row.kind, row.version)):
            yield kind_row(row)
        yield ""


def kind_row(row: Resource) -> str:
    """The table row for one kind."""
    verbs = "all" if set(ALL_VERBS) <= set(row.verbs) else ", ".join(row.verbs)
    subresources = ", ".join(sub if is_answered(row, sub) else f"~~{sub}~~" for sub in row.subresources)
    kind = kind_of(row)
    rules = "own" if kind.strategy not in (Strategy, ReturnDeletedStrategy) else ""
    columns = ", ".join(column.name for column in kind.printer.columns)
    shown = columns if "get" in row.verbs else ""
    return f"| {row.kind} | {row.version} | {verbs} | {subresources} | {rules} | {shown} |"


def is_answered(row: Resource, subresource: str) -> bool:
    """Whether the server handles a subresource."""
    return (
        subresource in SUBRESOURCES
        or (not row.group and (row.plural, subresource) in CONNECTORS)
        or subresource in ANSWERED_APART
    )


def admission() -> Iterator[str]:
    """The admission plugins, in their order."""
    yield "## Admission plugins\n"
    yield "In the order in which they run. A mutating plugin runs again if a later one changed the object.\n"
    yield from summary_table(ADMISSION_PLUGINS)


def controllers() -> Iterator[str]:
    """The controllers of kube-controller-manager."""
    yield "## Controllers\n"
    yield from summary_table(ALL_CONTROLLERS)


def scheduler() -> Iterator[str]:
    """The scheduler's plugins."""
    yield "## Scheduler plugins\n"
    yield "| plugin | weight | |"
    yield "|---|---|---|"
    for plugin in SCHEDULER_PLUGINS:
        yield f"| {plugin.name} | {plugin.weight} | {module_sentence(plugin.make)} |"


def summary_table(items: Iterable[object]) -> Iterator[str]:
    """A table of names, each with the first sentence of its module's docstring."""
    yield "| name | |"
    yield "|---|---|"
    for item in items:
        yield f"| {getattr(item, 'name', '')} | {module_sentence(item)} |"
    yield ""


def module_sentence(item: object) -> str:
    """The first paragraph of the module in which something is defined."""
    module = inspect.getmodule(item)
    assert module is not None, "classes and functions have a module"
    text = inspect.getdoc(importlib.import_module(module.__name__)) or ""
    return " ".join(text.split("\n\n")[0].split()).replace("|", "\\|")


if __name__ == "__main__":
    print(reference(), end="")
