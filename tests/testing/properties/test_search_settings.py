"""The settings of Hypothesis for tests with a cluster."""

import subprocess
import sys

import pytest
from hypothesis import Phase, settings
from hypothesis._settings import local_settings

from kubesim.private_names.hypothesis_plugin import install, is_chosen
from kubesim.testing.properties.search_settings import settings_for_clusters, with_default_runs


@pytest.mark.parametrize(
    ("own", "phases"),
    [
        ({"max_examples": 3}, set(Phase) - {Phase.explain}),
        ({"phases": list(Phase)}, set(Phase)),
        ({"phases": [Phase.generate, Phase.explain]}, {Phase.generate, Phase.explain}),
        ({"phases": [Phase.generate]}, {Phase.generate}),
    ],
)
def test_the_phase_explain_runs_only_if_it_is_listed(own, phases):
    inherited = settings(settings(settings.get_profile("default"), **own), print_blob=True)
    assert set(settings_for_clusters(inherited).phases) == phases


@pytest.mark.parametrize(
    ("own", "reports_several", "runs"),
    [
        ({}, False, 40),
        ({"report_multiple_bugs": False, "max_examples": 3}, False, 3),
        ({"report_multiple_bugs": True, "max_examples": 100}, True, 100),
    ],
)
def test_a_chosen_setting_wins_even_if_it_equals_the_default_of_hypothesis(own, reports_several, runs):
    parent = settings(**own)
    with local_settings(parent):  # As with a profile.
        from_profile = settings(stateful_step_count=2)
    for each in (parent, settings(parent, print_blob=True), settings(parent=parent), from_profile):
        changed = settings_for_clusters(with_default_runs(each))
        assert (changed.report_multiple_bugs, changed.max_examples) == (reports_several, runs)


CONSTANTS = """
import ast, sys, kubesim.defaults, kubesim.phrases, mine
from pathlib import Path
from hypothesis import given, seed, settings, strategies as st

parse, sources = ast.parse, []
ast.parse = lambda source, *rest, **named: sources.append(source) or parse(source, *rest, **named)

@{examples}
@given(st.lists(st.text(), min_size=5))
def test(_): ...

test()
for name, module in list(sys.modules.items()):
    if name.startswith(("kubesim", "mine")) and Path(module.__file__).read_bytes() in sources:
        print(name)
"""


@pytest.mark.parametrize("examples", ["seed(1)", "settings(derandomize=True)"])
def test_hypothesis_parses_the_users_modules_for_constants_but_not_those_of_kubesim(tmp_path_factory, examples):
    directory = tmp_path_factory.mktemp("project")
    (directory / "mine.py").write_text("NAME = 'web'")
    (directory / "main.py").write_text(CONSTANTS.format(examples=examples))
    parsed = subprocess.check_output([sys.executable, "main.py"], cwd=directory, text=True).split()
    assert parsed == ["mine"]


def test_a_changed_hypothesis_can_still_be_imported(monkeypatch):
    monkeypatch.setattr(settings, "__init__", settings.__init__)  # `install` wraps it again.
    monkeypatch.delattr("hypothesis.internal.constants_ast._is_local_file")
    install()
    assert is_chosen(settings(max_examples=100), "max_examples")
