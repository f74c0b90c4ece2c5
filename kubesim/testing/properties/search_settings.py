"""The settings of Hypothesis for tests in which every example gets a new cluster."""

from hypothesis import HealthCheck, Phase, settings

from kubesim.private_names.hypothesis_plugin import is_chosen

RUNS_BY_DEFAULT = 40  # ADR 87 has the measurement.


def settings_for_clusters(own: settings) -> settings:
    """A test's settings, without the deadline, the health checks and the phase that do not suit such a test.

    By default the search ends at its first failure. Hypothesis would look for others for ten seconds of real time.
    """
    checks = {*own.suppress_health_check, HealthCheck.function_scoped_fixture, HealthCheck.too_slow}
    checks.add(HealthCheck.differing_executors)  # Each pytest session of a sweep has a new instance of a test class.
    reports_several = own.report_multiple_bugs and is_chosen(own, "report_multiple_bugs")
    return settings(
        own, deadline=None, suppress_health_check=checks, phases=_phases_of(own), report_multiple_bugs=reports_several
    )


def with_default_runs(own: settings) -> settings:
    """The settings of a state machine whose runs are independent. It needs fewer than Hypothesis' default."""
    return own if is_chosen(own, "max_examples") else settings(own, max_examples=RUNS_BY_DEFAULT)


def _phases_of(own: settings) -> list[Phase]:
    """The phase `explain` traces every line of the simulator, so it runs only if the user has listed it."""
    default = settings.get_profile("default").phases
    is_inherited = own.phases is default and set(default) == set(Phase)  # A list of the same phases is another object.
    return [phase for phase in own.phases if not (is_inherited and phase is Phase.explain)]
