"""Links and the parts of a site, as far as they need no Node and no browser."""

import json
import shutil
import subprocess
import sys
import zlib
from base64 import urlsafe_b64encode
from hashlib import sha256
from pathlib import Path

import grimp
import pytest
from click.testing import CliRunner

from kubesim.cli.in_tab import HERE
from kubesim.cli.main import ALIASES, COMMANDS, kubesim
from kubesim.scenario import find_scenario
from kubesim.scenario.location import PACKAGE
from kubesim.serve.pinned_packages import WHEELS, SiteError, fetched, installed
from kubesim.site.browser.journal import OpeningError
from kubesim.site.browser.links import unpack
from kubesim.site.builder.bundle import is_shipped

WHY_FORMS = (
    "", "A", "web --verbose", "deploy/web", "pod/broken", "node/node-2", "svc/web", "http://web --from node/node-1"
)  # fmt: skip
IMPORTS = """
import importlib, pathlib, pkgutil, sys
sys.modules["yaml._yaml"] = None
before = set(sys.modules)
from kubesim.cli.teach.site_compiling import visit
visit()
from tests.site.browser.page import Page, Start
page = Page(pathlib.Path(sys.argv[1]), Start())
page.type("kubectl create deployment web --image=nginx; kubectl expose deployment web --port=80")
page.type("kubectl run broken --image=nginx:missing")
page.ask("follow", place=page.ask("cluster")["place"])  # The figure gives the Pods their letters.
page.wait(5)
compiled = set(sys.modules)
for form in sys.argv[2:]:
    assert "Error:" not in page.type(f"kubesim why {form}"), form
assert "summary" in page.ask("do/why", object="node/node-2", namespace="default")
print(*set(sys.modules) - compiled)
page.tab.close()
from kubesim.cli import in_tab, main
import kubesim.kubectl as verbs, kubesim.importing.compose, kubesim.serve.control.saved_scenario
import kubesim.site.browser.experiment_runs, kubesim.web.lesson_data
for command in set(in_tab.HERE) - main.ALIASES.keys():
    importlib.import_module(main.COMMANDS[command.split()[0]].partition(":")[0])
for module in pkgutil.walk_packages(verbs.__path__, "kubesim.kubectl."):
    importlib.import_module(module.name)
ignored = ("kubesim.site.builder", "_sysconfig", "tests")
print(*(name for name in set(sys.modules) - before if not name.startswith(ignored)))
"""


def link_of(files: object) -> str:
    return urlsafe_b64encode(zlib.compress(json.dumps(files).encode())).decode()


@pytest.fixture(scope="module")
def imports(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    """Two lines of modules: those that `why` imports after the build's visit, and all that a page can import."""
    command = [sys.executable, "-c", IMPORTS, str(tmp_path_factory.mktemp("tab")), *WHY_FORMS]
    done = subprocess.run(command, cwd=PACKAGE.parent, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


def test_why_imports_only_modules_that_the_bundle_has_as_bytecode(imports: list[str]) -> None:
    assert imports[0].split() == [], "import them in `visit` of cli/teach/site_compiling.py"


def test_the_browser_version_imports_nothing_that_a_browser_lacks(imports: list[str]) -> None:
    """A browser has no aiohttp, cryptography or libyaml. Import such a package in the function that needs it."""
    there = {*sys.stdlib_module_names, *(name.replace("-", "_") for name in WHEELS), "yaml", "kubesim"}
    there |= {"markdown_it", "attr", "linkify_it"}  # The last two are optional for rich and markdown-it-py.
    imported = imports[1].split()
    assert "kubesim.site.browser.tab" in imported
    assert {name.partition(".")[0] for name in imported} - there == set()
    assert [name for name in imported if not is_shipped(f"{name.replace('.', '/')}.py")] == []


def test_only_the_options_for_sockets_can_reach_a_subsystem_that_is_left_out() -> None:
    """This also follows the imports in functions, which a visit may not execute."""
    graph = grimp.build_graph("kubesim", include_external_packages=True, cache_dir=None)
    entries = {COMMANDS[command.split()[0]].partition(":")[0] for command in set(HERE) - ALIASES.keys()}
    entries |= {"kubesim.cli.in_tab"}
    for package in ("addons", "containers", "kubectl"):  # Tables name some of their modules.
        entries |= graph.find_descendants(f"kubesim.{package}")
    reachable = entries.union(*map(graph.find_upstream_modules, entries))
    left_out = {name for name in reachable if not is_shipped(f"{name.replace('.', '/')}/")}
    importers = set().union(*map(graph.find_modules_that_directly_import, left_out)) & reachable - left_out
    assert {name for name in importers if not name.startswith("kubesim.serve.daemon.")} == {
        "kubesim.cli.shared.bus_options",  # --mqtt
        "kubesim.cli.inspect.etcd",  # `etcd serve`, and snapshots
    }


def test_a_shared_link_omits_secrets_and_refuses_python_files(tmp_path: Path) -> None:
    folder = shutil.copytree(find_scenario("node-failure").parent, tmp_path / "node-failure")
    (folder / ".env").write_text("TOKEN=1")
    link = CliRunner().invoke(kubesim, ["share", str(folder), "--site", "https://a.test/k"]).stdout
    address, text = link.partition("&stops=")[0].split("=")
    main = unpack(text, tmp_path / "opened")
    assert (address, main.read_text()) == ("https://a.test/k/#shared", (folder / "scenario.yaml").read_text())
    assert sorted(path.name for path in main.parent.iterdir()) == ["lesson.md", "manifests", "scenario.yaml"]
    (folder / "plugin.py").write_text("")
    refused = CliRunner().invoke(kubesim, ["share", str(folder)])
    assert (refused.exit_code, "contains Python code" in refused.stderr) == (2, True)


@pytest.mark.parametrize(
    ("link", "words"),
    [
        (link_of({"a/scenario.yaml": "x"})[:-4], "truncated"),
        ("ü", "truncated"),
        (link_of({"a/../../beside": "x"}), "corrupted"),
        (link_of({"a/scenario.yaml": " " * 2**21}), "corrupted"),
        (link_of({"a/b.yaml": ""}), "contains no exercise.yaml"),
    ],
    ids=range(5),
)
def test_an_invalid_link_is_an_error_and_writes_nothing_outside_its_directory(
    tmp_path: Path, link: str, words: str
) -> None:
    with pytest.raises(OpeningError, match=words):
        unpack(link, tmp_path / "place")
    assert {path.name for path in tmp_path.iterdir()} <= {"place"}


def test_a_package_is_fetched_once_and_verified_by_its_hash(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    digest = sha256(b"right\n").hexdigest()
    with pytest.raises(SiteError, match="the downloaded a 1 does not have the expected SHA-256"):
        fetched("a 1", digest, ["sh", "-c", "echo wrong > a"], print)
    with pytest.raises(SiteError, match="no-such-npm is missing"):
        fetched("a 1", digest, ["no-such-npm"], print)
    assert fetched("a 1", digest, ["sh", "-c", "echo right > a"], print) == fetched("a 1", digest, ["false"], print)


def test_a_package_is_read_from_an_unwritable_cache_or_fetched_elsewhere(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    old, new = (sha256(content).hexdigest() for content in (b"old\n", b"new\n"))
    cached = fetched("a 1", old, ["sh", "-c", "echo old > a"], print)
    monkeypatch.setattr("os.access", lambda path, _: not Path(path).is_relative_to(tmp_path))  # Also for root.
    assert fetched("a 1", old, ["false"], print) == cached
    assert not fetched("a 2", new, ["sh", "-c", "echo new > a"], print).is_relative_to(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(cached))
    assert fetched("a 1", old, ["sh", "-c", "echo old > a"], print).read_text() == "old\n"


def test_installed_packages_are_fetched_again_after_damage(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    command = ["sh", "-c", "mkdir -p packages/a && echo right > packages/a/b.py"]
    monkeypatch.setattr("kubesim.serve.pinned_packages.pip", lambda *_: command)
    requirements = Path(__file__)
    module = installed("a", requirements, print) / "a/b.py"
    for damage in (module.unlink, lambda: module.write_text("wrong\n")):
        damage()
        installed("a", requirements, print)
        assert module.read_text() == "right\n"
    module.with_name("__pycache__").mkdir()
    (module.parent / "__pycache__/b.pyc").touch()
    installed("a", requirements, pytest.fail)


def test_a_site_is_not_written_over_another_page(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("mine")
    assert "is not a kubesim site" in CliRunner().invoke(kubesim, ["site", str(tmp_path)]).stderr
    assert [path.read_text() for path in tmp_path.iterdir()] == ["mine"]
