"""What a Pod's card in the whole-cluster figure says about the work of its kubelet."""

from tests.presentation.stops.lessons import final_state, lesson_stops


def facts_at(lesson, title, *overrides):
    """The facts of the Pods' cards at a stop."""
    cards = final_state(lesson_stops(lesson, *overrides)[0][title]).objects
    return {fact.label: fact.value for card in cards if card.kind.startswith("Pod") for fact in card.facts}


def test_the_failures_of_a_probe_are_counted_until_the_restart():
    assert facts_at("eager-liveness-probe", "A liveness probe")["liveness failures"] == "1 of 3"
    assert facts_at("eager-liveness-probe", "The third failure")["liveness failures"] == "3 of 3"
    assert "liveness failures" not in facts_at("eager-liveness-probe", "Back to the start")


def test_a_pull_error_is_shortened_to_its_cause():
    assert facts_at("image-pull-failure", "ErrImagePull")["pull error"] == "not found"
    assert facts_at("image-pull-failure", "ErrImagePull", "cluster.runtime=cri-o")["pull error"] == "manifest unknown"


def test_a_missing_config_map_and_a_missing_key_are_named():
    assert facts_at("missing-configuration", "A missing ConfigMap")["needs"] == "settings"
    assert facts_at("missing-configuration", "A missing key")["needs key"] == "color"
