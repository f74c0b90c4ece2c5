"""Expires the continue tokens of paginated lists after five minutes of real time.

A real API server compacts etcd every five minutes. A list that started before that gets 410 Gone, with a token to
continue at the latest revision. kubesim keeps its history, so the HTTP server imitates this by tracking when each list
started.

Upstream: k8s.io/apiserver/pkg/storage/etcd3/{compact,store}.go.
"""

from collections.abc import Callable

from kubesim.api.wire import (
    Options,
    Response,
)
from kubesim.apiserver.registry.continue_token import decode_continue
from kubesim.apiserver.registry.get import expired_continue_error
from kubesim.sim.wall_timers import wall_time

COMPACTION_SECONDS = 300.0
LISTS_MAX = 10_000  # Older lists are no longer tracked, and so do not expire.


class ContinueExpiry:
    """Tracks the revisions of paginated lists, and when each list started."""

    def __init__(self, now: Callable[[], float] = wall_time) -> None:
        self._now = now
        self._started: dict[int, float] = {}

    def record(self, response: Response, *, continues: bool = False) -> None:
        """Records the start of a list if the response has a continue token. `continues` is set for a later page."""
        if response.continue_:
            if not continues:  # In an idle or paused cluster, an earlier list can have the same revision.
                self._started.pop(response.revision, None)
            self._started.setdefault(response.revision, self._now())
            if len(self._started) > LISTS_MAX:
                del self._started[next(iter(self._started))]

    def check(self, options: Options) -> None:
        """Raises ExpiredError if the request continues a list that started too long ago."""
        if not options.continue_:
            return
        try:
            revision, start = decode_continue(options.continue_)
        except ValueError:
            return  # The registry reports the malformed token.
        since = self._started.get(revision)
        if since is not None and self._now() - since >= COMPACTION_SECONDS:
            raise expired_continue_error(start)
