"""feature_gates.yaml says for each of upstream's feature gates whether kubesim follows it."""

import gzip
import json
from collections import Counter
from collections.abc import Collection, Mapping
from pathlib import Path

import pytest
import yaml

import kubesim

LIST = Path(__file__).with_name("feature_gates.yaml")
GOLDEN = Path(__file__).parents[1] / "golden" / "feature-gates.json.gz"
SOURCE = Path(kubesim.__file__).parent
SECTIONS = ("followed", "omitted", "disabled")
DECIDE = "Read what each does upstream. Implement it and list it in `followed`, or say in `omitted` what is missing."


def names_in(text: str) -> dict[str, list[str]]:
    """The gates of each section, with any repetitions, which loading a mapping would hide."""
    document = yaml.compose(text)
    assert document is not None
    return {
        section.value: [(each[0] if isinstance(each, tuple) else each).value for each in gates.value]
        for section, gates in document.value
    }


def differences(defaults: Mapping[str, bool], listed: Mapping[str, Collection[str]]) -> list[str]:
    """For each kind of difference between upstream and the list: the gates, and what to do."""
    on = {name for name, is_on in defaults.items() if is_on}
    off = defaults.keys() - on
    listed_on = {*listed["followed"], *listed["omitted"]}
    listed_off = set(listed["disabled"])
    known = listed_on | listed_off
    kinds = (
        ("New and on by default", on - known, DECIDE),
        ("New and off by default", off - known, "List each in `disabled`, and drop its fields in disabled_fields.py."),
        ("Now on by default", on & listed_off, DECIDE),
        ("Now off by default", off & listed_on, "Remove the behaviour from kubesim, and move each to `disabled`."),
        (
            "Removed upstream",
            known - defaults.keys(),
            "Delete each from the list. If upstream has withdrawn the feature, remove it from kubesim too.",
        ),
    )
    return [f"{kind}: {', '.join(sorted(gates))}. {advice}" for kind, gates, advice in kinds if gates]


def test_the_list_has_each_gate_of_upstream_with_its_default() -> None:
    defaults = json.loads(gzip.decompress(GOLDEN.read_bytes()))
    found = differences(defaults, names_in(LIST.read_text("utf-8")))
    assert not found, "\n".join([f"{LIST.name} differs from upstream.", *found])


def test_each_gate_is_listed_once_and_in_order() -> None:
    listed = names_in(LIST.read_text("utf-8"))
    assert tuple(listed) == SECTIONS
    counts = Counter(name for names in listed.values() for name in names)
    repeated = [name for name, count in counts.items() if count > 1]
    assert not repeated, f"Keep only one entry of {', '.join(repeated)}."
    for section, names in listed.items():
        assert names == sorted(names, key=str.lower), f"Sort `{section}` without regard to case."


def test_a_followed_gate_names_a_path_that_exists() -> None:
    followed = yaml.safe_load(LIST.read_text("utf-8"))["followed"]
    lost = [f"{name} ({path})" for name, path in followed.items() if not path or not (SOURCE / path).exists()]
    assert not lost, f"Name the file or directory below kubesim/ that has the behaviour of {', '.join(lost)}."


def test_an_omitted_gate_has_a_reason() -> None:
    omitted = yaml.safe_load(LIST.read_text("utf-8"))["omitted"]
    unexplained = [name for name, reason in omitted.items() if not reason]
    assert not unexplained, f"Say what is missing of {', '.join(unexplained)}."


@pytest.mark.parametrize(
    ("defaults", "start"),
    [
        ({"A": True, "B": True, "C": False, "D": True}, "New and on by default: D. "),
        ({"A": True, "B": True, "C": False, "D": False}, "New and off by default: D. "),
        ({"A": True, "B": True, "C": True}, "Now on by default: C. "),
        ({"A": False, "B": False, "C": False}, "Now off by default: A, B. "),
        ({"B": True}, "Removed upstream: A, C. "),
    ],
)
def test_each_kind_of_change_upstream_is_reported_with_its_gates(defaults: dict[str, bool], start: str) -> None:
    [message] = differences(defaults, {"followed": ["A"], "omitted": ["B"], "disabled": ["C"]})
    assert message.startswith(start)
