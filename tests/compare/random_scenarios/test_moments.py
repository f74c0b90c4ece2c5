"""Which changes of a run become expectations."""

from kubesim.compare.random_scenarios.moments import Moment, common_moments, moments_of
from kubesim.compare.random_scenarios.state import Fact, Measure

READY = Fact(Measure.FIELD, "deployment/web", detail="status.readyReplicas")
EVICTION = Fact(Measure.EVICTION, "pods", "app=web")


def test_a_moment_is_the_first_time_of_a_new_value_that_lasts():
    values = {0: 3, 1: 2, 1.5: 1, 4: 2, 8: 3, 12: None, 19: 4}
    timeline = [(seconds, {READY: value} if value else {}) for seconds, value in values.items()]
    assert moments_of(2, timeline, 20) == {Moment(2, READY, 1): 1.5, Moment(2, READY, None): 12}


def test_a_number_that_a_counter_has_jumped_over_is_not_new():
    assert moments_of(0, [(0, {}), (1, {READY: 2}), (4, {READY: 1})], 10) == {Moment(0, READY, 2): 1}


def test_an_eviction_is_a_moment_however_brief_it_is():
    assert moments_of(0, [(0, {}), (4, {EVICTION: True}), (4.1, {})], 10) == {Moment(0, EVICTION, True): 4}


def test_a_moment_is_expected_only_if_all_trials_have_it_at_about_the_same_time():
    late, early, moving, missing = (Moment(0, READY, value) for value in range(1, 5))
    runs = [{late: 8, early: 1, moving: 5, missing: 6}, {late: 10, early: 1, moving: 7.5}]
    assert common_moments(runs) == [early, late]
