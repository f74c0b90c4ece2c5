"""Decoding the files that students save."""

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.lessons.exercise.files import judge, write_given_files
from kubesim.lessons.exercise.saved_text import NOT_TEXT, decode_text
from kubesim.lessons.exercise.schema import File


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("answer", ["4", "node-2", "Größe: 5 €", "aquí", "“café”"])
def test_a_short_answer_is_read_in_each_documented_encoding(answer, encoding):
    assert decode_text(f"{answer}\r\n".encode(encoding)) == f"{answer}\n"


@given(st.lists(st.sampled_from([b"\xff\xfe", b"\xed", b"\xed\xa0\x80", b"\xc0", b"\n"]) | st.binary(max_size=3)))
def test_any_bytes_give_valid_text_or_a_unicode_error(parts):
    text = ""
    with suppress(UnicodeError):
        text = decode_text(b"".join(parts))
    assert not {0, ord("\r")} & set(text.encode())


def test_an_answer_that_is_not_text_fails_with_a_remark_and_is_not_overwritten(tmp_path):
    (tmp_path / "a.txt").write_text("4", encoding="utf-32")
    assert judge(File(path="a.txt", contains=["4"]), tmp_path, {}) == (False, f"a.txt is {NOT_TEXT}")
    assert write_given_files({"a.txt": "4"}, tmp_path) == ["a.txt"]
