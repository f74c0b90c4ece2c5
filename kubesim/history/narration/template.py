"""The template language of the narration's sentences in `words.py`.

{node}               a value; a format can follow, as in {seconds:.1f}
{count:s}            "s" unless the value is 1
{back_off:duration}  a Go duration with spaces: 2 m 40 s
{is_ready:?}         nothing; it only makes an optional part depend on the value
<…>                  an optional part, which is omitted unless all its values are present
[is|are]             singular and plural
[is|are|became]      the same, and one form for the past tense
[is|are|was|were]    singular and plural in both tenses
"""

import re
from functools import cache
from typing import Any

from kubesim.history.narration.events import Values

WORD_FORMS = re.compile(r"\[(.*?)\]")
OPTIONAL_PART = re.compile(r"<(.*?)>")
PLACEHOLDER = re.compile(r"\{(\w+):?(.*?)\}")  # The groups are the name and the format.


def fill_template(template: str, given: Values, *, is_many: bool = False, is_past: bool = False) -> str:
    """Fills in a template. Values are inserted last, so that a user's text is never interpreted as markup."""
    by_name = dict(given)
    text = _resolve_markup(template, tuple(by_name), is_many=is_many, is_past=is_past)
    return PLACEHOLDER.sub(lambda match: _format_value(by_name.get(match[1], ""), match[2]), text)


@cache
def _resolve_markup(template: str, present: tuple[str, ...], *, is_many: bool, is_past: bool) -> str:
    """Resolves the optional parts and the word forms. The result does not depend on the values, so it is cached."""

    def optional_part(match: re.Match[str]) -> str:
        is_complete = all(name in present for name, _ in PLACEHOLDER.findall(match[1]))
        return match[1] if is_complete else ""

    def word_form(match: re.Match[str]) -> str:
        forms = match[1].split("|")
        in_tense = forms[2:] if is_past and len(forms) > 2 else forms[:2]
        return in_tense[-1] if is_many else in_tense[0]

    return WORD_FORMS.sub(word_form, OPTIONAL_PART.sub(optional_part, template))


def _format_value(value: Any, format_spec: str) -> str:
    match format_spec:
        case "?":
            return ""
        case "s":
            return "" if value == 1 else "s"
        case "duration":
            return re.sub(r"(\d)([a-z]+)", r"\1 \2 ", value).removesuffix(" 0 s ").strip()
        case _:
            return format(value, format_spec)
