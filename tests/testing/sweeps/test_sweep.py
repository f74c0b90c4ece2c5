"""`kubesim sweep`: many seeds on any number of workers, each result once, and failures summed up."""

import os
import signal
import sys
from collections.abc import Sequence
from functools import partial
from itertools import batched
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.test.sweep import parse_vary, sweep
from kubesim.testing.sweeps.execution import play
from kubesim.testing.sweeps.plot import plot
from kubesim.testing.sweeps.results import causes_of, read_results, summaries_of
from kubesim.testing.sweeps.runs import DIED, RUNS_OF_A_CHUNK, Outcome, Planned, dask_task, in_processes, plan
from kubesim.testing.sweeps.sources import check_same_files, digests_of, source_files

TEST = """
from kubesim.api.resources import PODS

async def test_pods(cluster, record_property):
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.run_until(lambda: cluster.count(PODS, phase="Running") == 2)
    record_property("nodes", len(cluster.nodes))
    assert cluster.sim.chance.seed != 2, f"seed {cluster.sim.chance.seed} is no good"
"""


@pytest.fixture
def runner(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> CliRunner:
    monkeypatch.chdir(tmp_path)
    return CliRunner()


def test_a_seed_gives_the_same_result_on_every_worker() -> None:
    runs = list(plan(range(1, 4), {"cluster.nodes": ["3", "4"]}))
    work = partial(play, "node-failure")
    alone = work(runs)
    chunks = [(each,) for each in runs]
    shared = [outcome for outcomes in in_processes(work, chunks, 2) for outcome in outcomes]
    assert sorted(shared, key=lambda each: each.key) == alone
    assert alone[0].figures["node-2 is tainted as unreachable"] == 105


def dies(folder: Path, runs: Sequence[Planned]) -> list[Outcome]:
    """Seed 3 kills its worker once, seed 5 always."""
    for planned in runs:
        mark = folder / str(planned.seed)
        if planned.seed == 5 or (planned.seed == 3 and not mark.exists()):
            mark.touch()
            os.kill(os.getpid(), signal.SIGKILL)
    return [Outcome(seed=each.seed, settings={}) for each in runs]


def test_a_worker_that_dies_loses_no_result(tmp_path: Path) -> None:
    """Its runs are repeated. Only a run that kills every worker counts as failed."""
    chunks = batched(plan(range(25), {}), RUNS_OF_A_CHUNK, strict=False)
    outcomes = [each for some in in_processes(partial(dies, tmp_path), chunks, 2) for each in some]
    assert sorted(each.seed for each in outcomes) == list(range(25))
    assert [(each.seed, each.failure) for each in outcomes if each.failure] == [(5, DIED)]


def test_a_test_can_be_swept_and_an_interrupted_sweep_resumes(runner: CliRunner, tmp_path: Path) -> None:
    Path("test_pods.py").write_text(TEST, encoding="utf-8")
    arguments = ["test_pods.py::test_pods", "--jobs=1", "--vary=nodes=1,2", "--results=r.jsonl"]
    first = runner.invoke(sweep, [*arguments, "--seeds=1"], standalone_mode=False)
    assert first.return_value == 0, first.output
    lines = Path("r.jsonl").read_bytes()
    Path("r.jsonl").write_bytes(lines + b'{"seed":2,"sett')
    refused = runner.invoke(sweep, [*arguments, "--seeds=2"])
    assert refused.exit_code == 1
    assert "r.jsonl already has results: add --resume" in refused.output
    second = runner.invoke(sweep, [*arguments, "--seeds=2", "--resume", "--plot=p.svg"], standalone_mode=False)
    assert second.return_value == 1
    assert "4 runs, 2 failed" in second.output
    assert "2 x AssertionError: seed 2 is no good" in second.output
    assert """simplest: KUBESIM_SWEEP='{"seed":2,"nodes":1}' pytest test_pods.py::test_pods""" in second.output
    assert Path("r.jsonl").read_bytes().startswith(lines)
    assert [each.figures for each in read_results(Path("r.jsonl"))] == [{"nodes": 1}, {"nodes": 2}] * 2
    assert Path("p.svg").read_text(encoding="utf-8").count("<circle") == 4


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["no-such-scenario"], "no-such-scenario"),
        (["test_missing.py::test_x"], "pytest cannot run this as one test"),
        (["node-failure", "--vary=nodes"], "'nodes' is not of the form NAME=VALUE,VALUE"),
    ],
)
def test_invalid_sweep_arguments_are_reported(runner: CliRunner, arguments: list[str], said: str) -> None:
    result = runner.invoke(sweep, [*arguments, "--jobs=1", "--seeds=1"])
    assert result.exit_code == 2
    assert said in result.output


def test_failures_with_one_cause_are_counted_together() -> None:
    """Numbers and generated names are ignored in the comparison. The simplest failure of a group is shown."""
    failures = {3: "Pod web-x7k2p: 3 instead of 2", 2: "Pod web-b4d9z: 5 instead of 2", 9: "Job is gone", 4: ""}
    outcomes = [
        Outcome(seed=seed, settings={}, failure=text, figures={"s": float(seed)}) for seed, text in failures.items()
    ]
    assert [(cause.times, cause.simplest.seed) for cause in causes_of(outcomes)] == [(2, 2), (1, 9)]
    assert summaries_of(outcomes) == [("s", 2, 3.5, 9)]
    with pytest.raises(ValueError, match='no run has a figure "t"; available figures: s'):
        plot(outcomes, "t")


def test_a_dask_worker_imports_the_users_modules_again(runner):
    Path("test_it.py").write_text("import my_operator\ndef test_it():\n    assert my_operator.WORKS\n")
    for works in (True, False):
        Path("my_operator.py").write_text(f"WORKS = {works}")
        [outcome] = dask_task(partial(play, "test_it.py"), (Planned(1),))
        assert bool(outcome.failure) != works


def test_a_worker_with_another_version_of_a_file_is_an_error(runner):
    for name in ("tests/test_it.py", "conftest.py", "config/crd.yaml", "env/pyvenv.cfg", "env/library.py"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).touch()
    files = source_files("tests/test_it.py::test_it")
    assert files == ["config/crd.yaml", "conftest.py", "tests/test_it.py"]
    workers = {"old": digests_of(files)}
    check_same_files(digests_of(files), workers)
    Path("conftest.py").write_text("changed = True")
    with pytest.raises(ValueError, match="worker old has another version of conftest"):
        check_same_files(digests_of(files), workers)


@pytest.mark.parametrize("verb", ["skip", "xfail"])
def test_skipped_runs_are_reported_and_fail_a_sweep_only_if_no_run_passes(runner, verb):
    file = Path(f"test_{verb}.py")
    file.write_text(f"import pytest\ndef test_it(sim):\n    if sim.chance.seed == 1: pytest.{verb}('later')\n")
    for seeds, code in ((1, 1), (2, 0)):
        result = runner.invoke(sweep, [file.name, f"--seeds={seeds}", "--jobs=1", "--resume"], standalone_mode=False)
        assert result.return_value == code
        assert "0 failed, 1 skipped or xfailed" in result.output
        assert "later" in result.output
        assert ("nothing to resume" in result.output) == (seeds == 1)


FORMS = """
import fractions, unittest, pytest
from hypothesis import given, strategies
from kubesim.sim import run
from kubesim.testing import checked_cluster, leads_to

pytestmark = pytest.mark.cluster(nodes=0, settle=False)

def test_checked(record_property):
    async def main():
        async with checked_cluster(nodes=0, settle=False) as cluster:
            record_property("seed", cluster.sim.chance.seed)
            record_property("ratio", float("nan"))
    run(main)

def test_timer(request, record_property):
    record_property("timers", fractions.Fraction(request.node.timers))  # Like numpy.int64, it is not an int.

def test_interrupted():
    raise KeyboardInterrupt

def test_late_fixture(request):
    request.getfixturevalue("cluster")
    leads_to(lambda c: True, lambda c: False, within=1)

@pytest.mark.filterwarnings("error")
@pytest.mark.cluster(5)
def test_positional(sim):
    pass

class TestDependent:
    @pytest.fixture(autouse=True)
    def prepared(self, sim):
        pass

    @given(value=strategies.none())
    def test_it(self, sim, value):
        pass

class TestMethod:
    @given(value=strategies.none())
    def test_it(self, sim, value):
        assert not vars(self)
        self.has_run = True

class Case(unittest.TestCase):
    def setUp(self):
        self.text = "set up"

    @pytest.mark.usefixtures("sim")
    def test_set_up(self):
        self.fail(self.text)

    def test_subtest(self):
        with self.subTest():
            self.fail("in a subtest")
"""


@pytest.fixture
def play_form(runner, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p kubesim.testing.plugin -p no:unraisableexception --assert=plain --tb=line")
    Path("test_forms.py").write_text(FORMS)
    yield lambda name: play(f"test_forms.py::{name}", [Planned(5)])[0]
    sys.modules.pop("test_forms", None)


def test_a_checked_cluster_gets_the_seed_and_only_finite_figures_are_kept(play_form):
    assert play_form("test_checked").figures == {"seed": 5}


@pytest.mark.parametrize("options", ["--ff", "-p no:cacheprovider --strict-config"])
def test_a_project_may_have_cache_options_and_its_cache_is_not_written(play_form, options):
    Path("pytest.ini").write_text(f"[pytest]\naddopts = {options}")
    assert "set up" in play_form("Case::test_set_up").failure
    assert not Path(".pytest_cache").exists()


def test_a_project_may_use_xdist_and_unittest(play_form):
    Path("pytest.ini").write_text("[pytest]\naddopts = -p xdist.plugin -n 2")
    assert "set up" in play_form("Case::test_set_up").failure


@pytest.mark.usefixtures("play_form")
def test_a_method_starts_anew_in_each_run_and_session():
    for _ in range(2):
        assert [each.failure for each in play("test_forms.py::TestMethod", [Planned(1), Planned(2)])] == ["", ""]


@pytest.mark.usefixtures("play_form")
def test_each_run_gets_a_new_timeout(monkeypatch):
    Path("timers.py").write_text(
        "def pytest_timeout_set_timer(item): item.timers = getattr(item, 'timers', 0) + 1; return True"
    )
    Path("pytest.ini").write_text("[pytest]\naddopts = -p pytest_timeout -p timers --timeout=60")
    monkeypatch.syspath_prepend(Path.cwd())
    outcomes = play("test_forms.py::test_timer", [Planned(1), Planned(2)])
    assert [each.figures for each in outcomes] == [{"timers": 1}, {"timers": 2}]


def test_a_plot_without_figures_says_how_to_record_one():
    with pytest.raises(ValueError, match="record_property"):
        plot([Outcome(seed=1, settings={})], "")


def test_ctrl_c_interrupts_a_sweep(play_form):
    with pytest.raises(KeyboardInterrupt):
        play_form("test_interrupted")


@pytest.mark.parametrize(
    ("name", "failure"),
    [
        ("test_late_fixture", "not within 1 s"),
        ("test_positional", "PytestWarning: @pytest.mark.cluster ignores"),
        ("TestDependent", "cannot depend on it"),
        ("Case::test_subtest", "in a subtest"),
    ],
)
def test_less_usual_tests_report_their_failure(play_form, name, failure):
    assert failure in play_form(name).failure


def test_a_step_that_fails_is_a_failure_of_its_run(runner):
    spec = "{title: s, cluster: {nodes: 1}, until: 2s, steps: [{at: 1s, kubectl: delete pod web}]}"
    head = "apiVersion: kubesim.dev/v1alpha1\nkind: Scenario\nmetadata: {name: s}"
    Path("s.yaml").write_text(f"{head}\nspec: {spec}")
    assert "not found" in play("s.yaml", [Planned(1)])[0].failure


def test_another_file_of_one_line_is_no_truncated_result(runner):
    Path("notes.json").write_text('{"notes": 1}')
    with pytest.raises(ValueError, match="not a sweep result"):
        read_results(Path("notes.json"))


def test_addresses_and_uids_are_not_part_of_a_cause():
    failures = [f"<Cluster at 0x7f{x}0> {x * 8}-{x * 4}-{x * 4}-{x * 4}-{x * 12}" for x in "ae"]
    assert len(causes_of(Outcome(seed=1, settings={}, failure=each) for each in failures)) == 1


def test_the_sources_of_a_test_may_be_above_the_working_directory(runner, monkeypatch):
    Path("tests").mkdir()
    for name in ("app.py", "tests/test_it.py"):
        Path(name).touch()
    monkeypatch.chdir("tests")
    assert "../app.py" in source_files("../app.py")
    Path("../pyproject.toml").touch()
    assert "../app.py" in source_files("test_it.py")


def test_vary_keeps_lists_whole_and_joins_repeated_names():
    found = parse_vary(None, None, ["a=[x,y],[],{k: [1,2], l: 3}", "b=1,", "b=2"])
    assert found == {"a": ("[x,y]", "[]", "{k: [1,2], l: 3}"), "b": ("1", "", "2")}


@pytest.mark.parametrize(
    ("option", "error"),
    [("--vary=without=[a", "is not valid YAML"), ("--seeds=1", "`testing` extra")],
)
def test_a_sweep_that_cannot_work_fails_before_the_first_run(tmp_path, monkeypatch, option, error):
    monkeypatch.chdir(tmp_path)
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "pytest", None)
        assert error in CliRunner().invoke(sweep, ["test_a.py", "--jobs=1", option]).stderr


def test_a_sweep_of_a_lessons_parameter_names_the_unmet_expectations(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(
        sweep, ["node-failure", "--seeds=1", "--jobs=1", "--vary=replicas=4", "--plot=new/a.svg"]
    )
    assert "differs from the lesson" in result.stderr
    assert "1 run, 0 failed" in result.stdout
    assert (tmp_path / "new" / "a.svg").exists()
