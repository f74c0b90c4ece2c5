"""The bundle of the browser version."""

from kubesim.site.builder.bundle import without_documentation


def test_a_library_module_loses_its_documentation_and_still_works():
    source = b'"""A module."""\ndef greet():\n    """A function."""\n    return "# hello"  # A comment.\n'
    shortened = without_documentation(source)
    assert b"A " not in shortened
    names = {}
    exec(shortened, names)
    assert (names["greet"](), names["greet"].__doc__) == ("# hello", "")


def test_a_module_with_newer_syntax_is_kept():
    assert without_documentation(b"unknown ?? syntax") == b"unknown ?? syntax"
