"""The table of known images: every row can be parsed and is valid."""

import json
import re

import msgspec
import pytest

from kubesim.containers.http_message import NOTICE_HEADER, HttpAnswer, HttpRequest
from kubesim.containers.known_images import FOLDER, KnownImage, fields_of, known_image, row, table
from kubesim.containers.listening import READERS
from kubesim.containers.web_servers import SERVERS, page_of_image
from kubesim.runtime.well_known_tags import versions_of
from tests.rows import assert_for_each

FILES = sorted(FOLDER.glob("*.json"))
PLAYED = {*SERVERS, "agnhost", *READERS}


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_each_file_has_one_image_per_line_in_sorted_order(path: object) -> None:
    text = (FOLDER / str(path)).read_text()
    keys = re.findall(r'^  "([^"]+)": \{.*\},?$', text, re.MULTILINE)
    assert len(text.splitlines()) == len(keys) + 2, "each row has a line of its own"
    assert keys == sorted(set(keys))


def test_no_image_has_two_rows() -> None:
    keys = [key for path in FILES for key in json.loads(path.read_text())]
    assert len(keys) == len(set(keys)) == len(table())


def test_every_row_is_valid():
    assert_for_each(table(), check_row)


def check_row(key: str) -> None:
    found = row(key)
    assert found == msgspec.convert(fields_of(key), KnownImage), "its fields have the right types"
    assert re.fullmatch(r"[a-z0-9][a-z0-9._/-]*(:\w+)?", key), "the end of a repository's path, and perhaps a tag"
    assert key.partition(":")[0] in table()
    assert 0 < found.size_mb < 20_000
    assert all(0 < port < 65536 for port in found.ports)
    assert not found.serves or found.serves in PLAYED, "a server in Python"
    assert not (found.serves and found.http), "one of them answers"
    assert all(answer.path.startswith("/") for answer in found.http)
    assert not found.needs or found.complaint, "it says why it ends"
    assert not found.entrypoint or "/" not in found.entrypoint[0][1:] or found.entrypoint[0].startswith("/")
    assert all("%" not in word for line in found.lines() for word in re.findall(r"%[^a-zA-Z%]", line.text))
    versions_of(found.versions)


def test_an_image_is_matched_by_the_longest_suffix_of_its_repository() -> None:
    nginx = known_image("nginx:1.27.1")
    assert nginx is not None
    assert nginx.version == "1.27.1"
    copy = known_image("registry.example.com:5000/mirror/nginx:1.27.1")
    assert copy == msgspec.structs.replace(nginx, is_complete=False, demands=()), "it may be built otherwise"
    assert known_image("example.com/nginx-app") is None


def home_page(image: str, accept: str = "text/html") -> HttpAnswer:
    known = known_image(image)
    assert known is not None
    page = page_of_image(known, {}, known.ports[0], 100.0, lambda: 1)
    assert page is not None
    response = page.answer(HttpRequest("GET", "/", {"accept": accept}), "web")
    assert isinstance(response, HttpAnswer)
    return response


def test_a_blank_page_a_login_and_a_redirect_have_a_notice() -> None:
    for image in ("examplevotingapp_vote", "examples-bookinfo-productpage-v1", "mongo-express", "jenkins", "jellyfin"):
        assert b"is not simulated" in home_page(image).body, image
        for_curl = home_page(image, "*/*")
        assert NOTICE_HEADER in for_curl.headers, image
        assert b"kubesim" not in for_curl.body, image
    for image in ("hello-app", "bitnami/nginx", "elasticsearch"):
        assert NOTICE_HEADER not in home_page(image).headers, image
