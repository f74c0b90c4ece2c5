"""The license notices of a site."""

from kubesim.site.builder.notices import license_notices


def test_the_notices_cover_kubesim_the_runtime_and_the_packages() -> None:
    text = license_notices({"codemirror": {"LICENSE": b"CodeMirror's terms", "lib/code.js": b"some code"}}).decode()
    for expected in (
        "Copyright The Kubernetes Authors",
        "TERMS AND CONDITIONS FOR USE, REPRODUCTION, AND DISTRIBUTION",
        "Mozilla Public License Version 2.0",
        "PYTHON SOFTWARE FOUNDATION LICENSE VERSION 2",
        "CodeMirror's terms",
    ):
        assert expected in text
    assert "some code" not in text
