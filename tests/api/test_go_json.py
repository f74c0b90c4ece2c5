"""Go's error messages for invalid JSON."""

import pytest

from kubesim.api.go_json import syntax_error


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "unexpected end of JSON input"),
        ('{"a": 1', "unexpected end of JSON input"),
        ("{bad", "invalid character 'b' looking for beginning of object key string"),
        ('{"a":1,}', "invalid character '}' looking for beginning of object key string"),
        ('{"a" 1}', "invalid character '1' after object key"),
        ('{"a":1 "b":2}', "invalid character '\"' after object key:value pair"),
        ('{"a":}', "invalid character '}' looking for beginning of value"),
        ("[1 2]", "invalid character '2' after array element"),
        ("{} x", "invalid character 'x' after top-level value"),
        ("nope", "invalid character 'o' in literal null (expecting 'u')"),
        ("'a'", "invalid character '\\'' looking for beginning of value"),
        ("-x", "invalid character 'x' in numeric literal"),
        ("1.x", "invalid character 'x' after decimal point in numeric literal"),
        ("[1.25.3]", "invalid character '.' after array element"),
        ("--x", "invalid character '-' in numeric literal"),
        ("tru", "invalid character ' ' in literal true (expecting 'e')"),
        ("{\u201ca\u201d: 1}", "invalid character 'â' looking for beginning of object key string"),
        ("\x1b", "invalid character '\\x1b' looking for beginning of value"),
        ("1ex", "invalid character 'x' in exponent of numeric literal"),
        ('"a\\q"', "invalid character 'q' in string escape code"),
        ('"\\u12x4"', "invalid character 'x' in \\u hexadecimal character escape"),
        ('"a\nb"', "invalid character '\\n' in string literal"),
        ('{"a": [1.5e3, true, null, "x\\u00e9\\n"]}', ""),
    ],
)
def test_the_first_unexpected_character_is_named(text: str, words: str) -> None:
    assert syntax_error(text) == words
