"""The preview of a live page: its instructions and first figure, which the page shows while Python starts.

The build opens the same tab as the browser will, so the running cluster begins exactly as its preview shows it.
"""

from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec

from kubesim.api.stored import Object
from kubesim.site.browser.journal import OpeningError, Start
from kubesim.site.browser.tab import Tab
from kubesim.site.builder.steps import PublishedStep

PREVIEWED = ("practice/", "exercise/")  # A lesson's recording stays in view while its cluster starts.
SANDBOX = PublishedStep("", Path(), Path())
TEXT_REQUESTS = ("about", "do/exercise", "do/lesson")


def preview_file(step: PublishedStep) -> str:
    """Its name in a site."""
    return f"previews/{step.id or 'sandbox'}.json"


def make_preview(step: PublishedStep) -> bytes:
    """The data that page/site/preview.js reads, or null for a page that waits for its cluster.

    That is the case if the cluster cannot start, which the page then reports, or if checking a goal takes virtual time.
    """
    with TemporaryDirectory() as folder:
        try:
            tab = Tab(None, Start(step.id, step.packed), Path(folder))
        except OpeningError:
            return b"null"
        with closing(tab):
            replies = {path: _request(tab, path) for path in TEXT_REQUESTS}
            if any("answer" not in reply for reply in replies.values()):
                return b"null"
            answers = {path: reply["answer"] for path, reply in replies.items()}
            cluster = _request(tab, "cluster")["answer"]
            figure = _request(tab, "follow", place=cluster["place"])["news"]["figure"]
    # Only the panel needs these rows, which are fifty times as large as the rest.
    without_history = cluster | {"changes": [], "details": []}
    return msgspec.json.encode({"answers": answers, "live": {"cluster": without_history, "figure": figure}})


def _request(tab: Tab, path: str, **body: str) -> Object:
    """All messages that follow a request, merged. No virtual time passes."""
    request = msgspec.json.encode([{"number": 1, "path": path, "body": body}]).decode()
    messages = msgspec.json.decode(tab.turn(request, 0))["messages"]
    return {name: value for message in messages for name, value in message.items()}
