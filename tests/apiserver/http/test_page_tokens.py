"""Lists that clients read page by page."""

import pytest

from kubesim.api.errors import ExpiredError
from kubesim.api.wire import Options, Response
from kubesim.apiserver.http.continue_expiry import ContinueExpiry
from kubesim.apiserver.registry.continue_token import decode_continue, encode_continue


def test_an_expired_continue_token_returns_a_token_for_an_inconsistent_list() -> None:
    """The 410 response has a new token that continues the list at the latest revision."""
    now = [0.0]
    pages = ContinueExpiry(lambda: now[0])
    token = encode_continue(7, "b\0")
    pages.record(Response(revision=7, continue_=token))
    now[0] = 299.0
    pages.check(Options(continue_=token))
    now[0] = 300.0
    with pytest.raises(ExpiredError) as caught:
        pages.check(Options(continue_=token))
    rest = caught.value.status()["metadata"]["continue"]
    assert decode_continue(rest) == (-1, "b\0")
    pages.check(Options(continue_=rest))


def test_a_new_list_of_an_unchanged_cluster_has_not_expired() -> None:
    now = [0.0]
    pages = ContinueExpiry(lambda: now[0])
    first_page = Response(revision=7, continue_=encode_continue(7, "b\0"))
    pages.record(first_page)
    now[0] = 300.0
    pages.record(first_page)
    pages.check(Options(continue_=first_page.continue_))
