"""Describes an experiment for its page: everything that does not depend on the settings."""

import msgspec

from kubesim.api.stored import Object
from kubesim.scenario.experiment.charts import bar_seconds, chart_window, layout_of
from kubesim.scenario.experiment.measurements import goal_text
from kubesim.scenario.experiment.outcomes import experiment_of
from kubesim.scenario.experiment.settings import Setting, settings_in
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.spec.parameters import as_text


def describe_experiment(loaded: Loaded) -> Object:
    """Returns plain data. `about`, `conclusion` and the hints are Markdown. Without cases, one has no name."""
    experiment = experiment_of(loaded)
    spec = loaded.scenario.spec
    window = chart_window(experiment, spec)
    return {
        "name": loaded.scenario.metadata.name,
        "title": spec.title,
        "about": spec.about,
        "hint": experiment.hint,
        "conclusion": experiment.conclusion,
        "from": window.begin,
        "until": window.end,
        "barSeconds": bar_seconds(window),
        "settings": [_describe_setting(name, each) for name, each in settings_in(loaded.parameters).items()],
        "cases": [{"name": name, "title": title} for name, title in (experiment.cases or {"": ""}).items()],
        "measurements": [
            {"title": each.title, "case": each.case, "goal": goal_text(each), "hint": each.hint}
            for each in experiment.measurements
        ],
        "charts": msgspec.to_builtins([layout_of(each) for each in experiment.charts]),
    }


def _describe_setting(name: str, setting: Setting) -> Object:
    default = setting.kubernetes_default
    return {
        "name": name,
        "title": setting.title,
        "field": setting.field,
        "initial": setting.initial,
        "isHidden": setting.hidden,
        "kubernetesDefault": None if default is None else as_text(setting.choose(default)),
        "choices": [{"value": each, "label": setting.label(each)} for each in setting.choices],
    }
