"""`kubesim minikube-env`, and what `minikube` does differently in that environment."""

import os
from pathlib import Path

import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from kubesim.cli.cluster.minikube_env import command, variables
from kubesim.cli.main import kubesim
from kubesim.cli.shared.default_profile import default_name
from kubesim.serve.profiles import daemon
from kubesim.serve.profiles.api_port import ports_to_try
from kubesim.serve.profiles.profile import Profile, Settings


@pytest.fixture
def home(tmp_path, monkeypatch):
    for name, value in variables.applied({}, tmp_path, "python").items():
        if value is not None:
            monkeypatch.setenv(name, value)
    return tmp_path


def typed(program, *words):
    return CliRunner().invoke(kubesim, words, prog_name=program, standalone_mode=False, catch_exceptions=False)


def changed(environment, changes):
    return {name: value for name, value in (environment | changes).items() if value is not None}


@pytest.mark.parametrize("others", [{}, {"KUBECONFIG": "a:b", "KUBESIM_PROFILE": "lesson", "KUBESIM_HOME": ""}])
def test_undoing_restores_the_variables_and_keeps_later_additions_to_path(others):
    environment = {"PATH": "/bin", **others}
    for home in ("/one", "/two"):
        environment = changed(environment, variables.applied(environment, Path(home), "python"))
    assert environment["PATH"] == "/two/minikube_env/first:/bin:/two/minikube_env/last"
    environment["PATH"] = "/later:" + environment["PATH"]
    assert changed(environment, variables.undone(environment)) == {"PATH": "/later:/bin", **others}


def test_undoing_changes_no_variable_outside_the_environment():
    assert variables.undone({"PATH": "/bin", "KUBECONFIG": "a"}) == {}


def test_powershell_gets_one_ascii_statement_per_line(tmp_path):
    home = tmp_path / 'ë😀$"`'
    lines = typed("kubesim", "minikube-env", "--shell", "powershell", "--data-dir", str(home)).stdout.splitlines()
    escaped = "".join(f"$([char]0x{unit})" for unit in ("00eb", "d83d", "de00", "0024", "0022", "0060"))
    assert f'$Env:KUBESIM_HOME = "{tmp_path}/{escaped}"' in lines
    assert all(line.isascii() and line.count("{") == line.count("}") for line in lines)


def test_an_unsupported_shell_gets_an_error_instead_of_a_script(call, monkeypatch):
    monkeypatch.setattr(command.shellingham, "detect_shell", lambda: ("tcsh", "/bin/tcsh"))
    done = call("minikube-env")
    assert (done.code, done.out) == (2, "")
    assert "tcsh is not supported" in done.err


def test_a_directory_that_path_cannot_hold_is_rejected(call, tmp_path):
    done = call("minikube-env", "--shell", "bash", "--data-dir", str(tmp_path / "a:b"))
    assert (done.code, done.out) == (2, "")


@pytest.fixture
def start(home, monkeypatch):
    """Runs `start` without a cluster's process, as if every port were free, and returns the stored settings."""

    def launch(profile, lock, prepare, _progress, port):
        prepare()
        profile.save(replace(profile.settings(), port=ports_to_try(port, profile.settings())[0]))
        os.close(lock)
        return {"port": profile.settings().port, "nodes": 1, "found": []}

    def run(program, *options):
        output = typed(program, "start", *options).output
        return Profile(home, "minikube").settings(), output

    monkeypatch.setattr(daemon, "launch", launch)
    monkeypatch.setattr("kubesim.cli.cluster.start.check_port", lambda _port: None)
    return run


def test_a_new_cluster_is_like_minikube_on_linux(start):
    settings, output = start("minikube")
    assert (settings.minikube_env, settings.nodes, settings.port, settings.cpus) == (True, ("minikube",), 8443, 4)
    assert "runs the simulator kubesim" in output


def test_only_a_new_cluster_gets_minikubes_metric_resolution(start, home):
    assert start("minikube")[0].default_flags == {"metrics-server.metric-resolution": "60s"}
    Profile(home, "minikube").save(Settings(minikube_env=True))
    assert start("minikube")[0].default_flags == {}


def test_options_override_those_defaults(start):
    settings, _ = start("minikube", "--cpus", "2", "--port", "9443")
    assert (settings.port, settings.cpus) == (9443, 2)


def test_minikubes_spellings_of_start_options_are_accepted(start):
    line = (
        "-d docker -c crio --cpus=max --memory=no-limit -v=7 --v=5 --ports=30080:30080 --feature-gates=A=true --mount"
    )
    settings, output = start("minikube", *line.split())
    assert (settings.container_runtime, settings.cpus, settings.memory) == ("cri-o", 8, "16384Mi")
    assert "--feature-gates A=true has no effect" in output


def test_a_short_option_accepts_an_equals_sign(start):
    settings, output = start("minikube", "-n=2", "-d=docker")
    assert len(settings.nodes) == 2
    assert "--driver docker has no effect" in output


@pytest.mark.usefixtures("home")
def test_a_subcommand_accepts_gos_spellings():
    assert 'there is no profile "lab"' in typed("minikube", "node", "add", "--worker=true", "-p=lab").stderr


def test_a_later_start_takes_port_8443_if_it_has_become_free(start, home):
    Profile(home, "minikube").save(Settings(minikube_env=True, port=40123))
    assert start("minikube")[0].port == 8443


def test_the_cluster_is_not_the_default_of_other_terminals(start, home):
    start("minikube")
    assert default_name(home) == "kubesim"


@pytest.mark.usefixtures("home")
def test_kubectl_commands_that_need_no_cluster_run_before_the_first_start(capfd):
    words = ("kubectl", "--builtin", "--", "version", "--client")
    assert kubesim.main(words, prog_name="minikube", standalone_mode=False) == 0
    assert "Client Version" in capfd.readouterr().out


def test_kubesim_start_keeps_its_defaults_in_that_terminal(start):
    settings, _ = start("kubesim")
    assert (settings.minikube_env, len(settings.nodes), settings.port, settings.cpus) == (False, 3, 0, 0)


def test_a_cluster_of_the_plain_link_keeps_its_settings_and_the_environment_says_so(start, monkeypatch):
    with monkeypatch.context() as outside:
        outside.delenv("KUBESIM_MINIKUBE_ENV")
        before, output = start("minikube")
    assert (before.minikube_env, before.port, before.cpus) == (False, 0, 0)
    assert "in this" not in output
    after, output = start("minikube")
    assert after == before
    assert "its node ports are not open" in output


def test_minikube_lists_and_deletes_only_its_own_clusters(home):
    Profile(home, "kubesim").save(Settings(minikube_node="minikube"))
    Profile(home, "lab").save(Settings(minikube_env=True))
    assert "kubesim" not in typed("minikube", "profile", "list").stdout
    typed("minikube", "delete", "--all=true")
    assert [Profile(home, name).exists() for name in ("kubesim", "lab")] == [True, False]


@pytest.mark.usefixtures("home")
@pytest.mark.parametrize("name", ["status", "delete", "list"])
def test_the_advice_for_a_missing_cluster_names_minikube(name):
    assert "`minikube start` creates one" in typed("minikube", name).stderr
