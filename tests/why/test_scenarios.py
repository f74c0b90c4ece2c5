"""Questions that are asked with `kubesim why --scenario`. Each directory has a scenario or a cluster's dump.

Its `question.yaml` has the arguments in `ask`. The first paragraph and the first remedy must match every pattern in
`must`, and the whole answer none in `never`.
"""

import json
import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from kubesim.cli.main import kubesim as cli

SCENARIOS = Path(__file__).with_name("scenarios")


def kubesim(*words):
    result = CliRunner().invoke(cli, list(map(str, words)), catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.stdout


@pytest.mark.parametrize("name", sorted(each.name for each in SCENARIOS.iterdir()))
def test_the_first_paragraph_has_the_answer(name, tmp_path):
    directory = SCENARIOS / name
    question = yaml.safe_load((directory / "question.yaml").read_text(encoding="utf-8"))
    if (directory / "cluster.yaml").exists():
        kubesim("import", directory / "cluster.yaml", "-o", tmp_path / "imported")
        directory = tmp_path / "imported"

    answer = json.loads(kubesim("why", *question["ask"].split(), "--scenario", directory, "--output", "json"))

    summary = answer["summary"]
    lead = "\n".join([summary["headline"], *summary["reasons"], *summary["remedies"][:1]])
    print(f"{question['question']}\n{lead}")
    assert [each for each in question["must"] if not re.search(each, lead)] == []
    assert [each for each in question.get("never", ()) if re.search(each, json.dumps(answer))] == []
