"""Known differences link to their documentation."""

import re
from pathlib import Path

from kubesim.history.compare.findings import KNOWN

ROOT = Path(__file__).parents[3]


def test_every_known_difference_links_to_an_existing_heading() -> None:
    for known in KNOWN:
        file, _, anchor = known.link.partition("#")
        headings = re.findall(r"^#+ (.+)$", (ROOT / file).read_text(encoding="utf-8"), re.MULTILINE)
        assert anchor in {re.sub(r"[^a-z0-9 -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_every_known_difference_is_limited_to_an_object_a_text_or_a_scenario() -> None:
    assert all(known.object or known.words or known.scenario for known in KNOWN)
