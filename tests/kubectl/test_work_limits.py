"""No template or kustomization keeps kubectl, and with it the event loop, busy without bound."""

from pathlib import Path

import pytest

from kubesim.api import jsonpath
from kubesim.api.work_limit import BASE_STEPS, CHARACTERS_PER_STEP
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError
from kubesim.kubectl.go_template import Template, TemplateError

NESTED = {"a": {"a": {"a": {"a": {"a": {"a": {"a": {"a": {"a": [1, 2, 3]}}}}}}}}, "items": [0, 1, 2]}
DOUBLING = "".join(
    f'{{{{define "{n}"}}}}{{{{template "{n + 1}"}}}}{{{{template "{n + 1}"}}}}{{{{end}}}}' for n in range(60)
)
GO_TEMPLATES = {
    "long range": "{{range 9999999999}}{{end}}",
    "nested ranges": "{{range $.items}}" * 30 + "x" + "{{end}}" * 30,
    "recursion": '{{define "a"}}{{template "a"}}{{end}}{{template "a"}}',
    "branching calls": DOUBLING + '{{define "60"}}{{end}}{{template "0"}}',
    "growing variable": '{{$a := "x"}}{{range 99}}{{$a = print $a $a}}{{end}}',
    "wide numbers": '{{range 9999}}{{printf "%9999d" 1}}{{end}}',
    "long text": "{{range 9999}}" + " " * 60_000 + "{{end}}",
    "deep parentheses": "{{" + "(" * 5000 + "1" + ")" * 5000 + "}}",
    "long template": "{{.}}" * 100_000,
}
JSON_PATHS = {
    "repeated descent": "{" + "..['a','a','a','a']" * 60 + "}",
    "repeated unions": "{" + "['a','a','a','a','a','a']" * 9 + "}",
    "nested ranges": "{range ..}" * 60 + "{end}" * 60,
    "unterminated filter": "{[?(" + '"' * 999,
    "long template": "{.a}" * 100_000,
}


@pytest.mark.parametrize("name", GO_TEMPLATES)
def test_an_unbounded_go_template_stops_with_an_error(name: str) -> None:
    printed: list[str] = []
    with pytest.raises(TemplateError, match=r"limit on loops and output|depth|at most"):
        Template(GO_TEMPLATES[name]).execute(NESTED, printed.append)
    assert sum(map(len, printed)) < 2 * BASE_STEPS * CHARACTERS_PER_STEP


@pytest.mark.parametrize("name", JSON_PATHS)
def test_an_unbounded_json_path_stops_with_an_error(name: str) -> None:
    """Each step of a path can multiply the number of values."""
    with pytest.raises(jsonpath.JsonPathError, match=r"limit on loops and output|unterminated|at most"):
        list(jsonpath.results(jsonpath.parse(JSON_PATHS[name]), NESTED))


def test_the_limit_grows_with_the_list() -> None:
    items = [{"metadata": {"name": "a", "namespace": "b"}, "spec": {"ports": [1, 2]}}] * (BASE_STEPS // 3)
    printed: list[str] = []
    Template("{{range .items}}{{.metadata.name}} {{end}}").execute({"items": items}, printed.append)
    assert "".join(printed) == "a " * len(items)
    path = jsonpath.parse("{range .items[*]}{.metadata.name}{end}")
    assert list(jsonpath.results(path, {"items": items})) == [["a"]] * len(items)


async def test_exponentially_nested_kustomize_bases_are_rejected(cluster: SimCluster, tmp_path: Path) -> None:
    """Forty kustomizations that each use the next one twice would be loaded 2^40 times."""
    for level in range(41):
        (tmp_path / f"k{level}").mkdir()
        resources = [f"../k{level + 1}"] * 2 if level < 40 else []
        (tmp_path / f"k{level}" / "kustomization.yaml").write_text(f"resources: {resources}\n")
    with pytest.raises(KubectlError, match="at most 200 kustomizations"):
        await cluster.kubectl(f"kustomize {tmp_path}/k0")
