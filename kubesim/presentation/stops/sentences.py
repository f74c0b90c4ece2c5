"""Fills in the sentences of a stop. They are Markdown, with the placeholders of history/decision_text.py."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, override

import msgspec

from kubesim.history.decision_text import NUMBER_FORMAT, TemplateFormatter
from kubesim.kubectl.command import unknown
from kubesim.phrases import join_names
from kubesim.presentation.stops.occurrences import offered_names
from kubesim.presentation.stops.selection import StopSpec

CODE_SPAN = re.compile(r"(`[^`]*`)")
MARKUP = re.compile(r"[\\`*_\[\]<>&~]")
FORMATS = ("duration", "percent", "list", "#NOUN", "?ONE|MANY")
QUESTION_TEXTS = ("question", "answer", "text", "say")


class SentenceError(ValueError):
    """A placeholder does not fit the values of its moment."""


class Words(msgspec.Struct, frozen=True):
    """The texts of a stop. `title` is plain text, and the others are Markdown."""

    title: str
    say: str
    note: str = ""
    ask: dict[str, Any] | None = None


def escape_markdown(text: str) -> str:
    """Returns Markdown that is displayed as the text itself."""
    return MARKUP.sub(r"\\\g<0>", text)


def escape_outside_code(text: str) -> str:
    """Returns Markdown for plain text that can have `code`."""
    return "".join(part if index % 2 else escape_markdown(part) for index, part in enumerate(CODE_SPAN.split(text)))


def code_span(text: str) -> str:
    """Returns Markdown that displays the text as code."""
    fence = "`" * (1 + max(map(len, re.findall("`+", text)), default=0))
    return f"{fence} {text} {fence}" if "`" in text else f"`{text}`"


def fill_markdown(template: str, values: Mapping[str, Any], *, allows_empty: bool = False) -> str:
    """Fills in a Markdown template. Values are displayed as they are, never as markup."""
    in_code = _Formatter(lambda text: text.replace("`", "'"), allows_empty=allows_empty)
    in_prose = _Formatter(escape_markdown, allows_empty=allows_empty)
    parts: list[tuple[bool, str]] = []
    for index, part in enumerate(CODE_SPAN.split(template)):
        is_in_placeholder = bool(parts) and parts[-1][1].count("{") > parts[-1][1].count("}")
        if is_in_placeholder and not parts[-1][0] and "{{" not in parts[-1][1]:  # As in {count:?`a`|`b`}.
            parts[-1] = False, parts[-1][1] + part
        else:
            parts.append((index % 2 == 1, part))
    return "".join((in_code if is_code else in_prose).fill_strictly(part, values) for is_code, part in parts)


def fill_words(spec: StopSpec, values: Mapping[str, Any], name_pod: Callable[[str], str]) -> Words:
    """Fills in all texts of a stop. `name_pod` returns what is shown for a Pod's key, and any other text unchanged."""
    values = {name: _with_pod_names(value, name_pod) for name, value in values.items()}
    plain = _Formatter(lambda text: text)

    def fill(template: str) -> str:
        return fill_markdown(template, values)

    def fill_question(part: dict[str, Any]) -> dict[str, Any]:
        filled = part | {name: fill(part[name]) for name in QUESTION_TEXTS if name in part}
        return filled | {"choices": list(map(fill_question, part["choices"]))} if "choices" in part else filled

    ask = fill_question(spec.ask) if spec.ask else None
    return Words(plain.fill_strictly(spec.title, values), fill(spec.say), fill(spec.note), ask)


def _with_pod_names(value: Any, name_pod: Callable[[str], str]) -> Any:
    if isinstance(value, list | tuple):
        named = [_with_pod_names(each, name_pod) for each in value]
        is_pods = all(isinstance(each, str) and each.startswith("Pod ") for each in value)
        return sorted(named, key=lambda name: (len(name), name)) if is_pods else named
    return name_pod(value) if isinstance(value, str) else value


class _Formatter(TemplateFormatter):
    def __init__(self, escape: Callable[[str], str], *, allows_empty: bool = False) -> None:
        self._missing = () if allows_empty else (None, "")
        self._escape = escape

    def fill_strictly(self, template: str, values: Mapping[str, Any]) -> str:
        try:
            for _, name, spec, _ in self.parse(template):
                if name is not None and (not name.replace("-", "_").isidentifier() or (spec or "").startswith(" ")):
                    written = f"{name}:{spec}" if spec else name
                    raise SentenceError(f"{{{written}}} is not a placeholder; write {{{{ and }}}} for literal braces")
            return self.vformat(template, (), values)
        except SentenceError:
            raise
        except (LookupError, TypeError, ValueError, OverflowError) as error:
            raise SentenceError(f'a placeholder in "{template.strip()}" does not fit its value ({error})') from None

    @override
    def get_field(self, field_name: str, args: Sequence[Any], kwargs: Any) -> tuple[Any, str]:
        if field_name in kwargs and kwargs[field_name] in self._missing:
            raise SentenceError(f"the value {{{field_name}}} is empty at this moment")
        if field_name not in kwargs:
            known = [name for name in offered_names(kwargs) if kwargs[name] not in (None, "")]
            raise SentenceError(f"{unknown(f'value {{{field_name}}}', field_name, known)} (it has {', '.join(known)})")
        return super().get_field(field_name, args, kwargs)

    @override
    def format_field(self, value: Any, format_spec: str) -> str:
        if not format_spec and isinstance(value, list):
            format_spec = "list"
        conjunction = ""
        if format_spec.startswith("list "):
            format_spec, _, conjunction = format_spec.partition(" ")
        is_number_format = NUMBER_FORMAT.fullmatch(format_spec)
        if not (is_number_format or format_spec in FORMATS or format_spec.startswith(("#", "?"))):
            problem = unknown(f"format {format_spec!r}", format_spec, FORMATS)
            raise SentenceError(f"{problem} (there are {', '.join(FORMATS)}, and number formats such as .1f)")
        if format_spec.startswith("?") and self._missing and "|" not in format_spec:
            raise SentenceError(f"the format {format_spec!r} needs two words with a bar, as in {{count:?is|are}}")
        if format_spec.startswith("#") and self._missing and format_spec.count("|") > 1:
            raise SentenceError(f"the format {format_spec!r} can have only two words: for 1, and for other numbers")
        if (
            format_spec
            and (is_number_format or format_spec in ("duration", "percent"))
            and not isinstance(value, int | float)
        ):
            raise ValueError("it is not a number")
        if format_spec == "list" and not (isinstance(value, list | tuple) and (value or not self._missing)):
            raise ValueError("it is not a list, or it is empty")
        if format_spec.startswith(("#", "?")) and self._missing and not isinstance(value, int | float | list | tuple):
            raise ValueError("it is neither a number nor a list")
        if not format_spec and isinstance(value, float):
            return f"{value:.3f}".rstrip("0").removesuffix(".")
        if conjunction:  # It lists all items, because "and 4 more" would be English.
            return join_names((self._escape(str(item)) for item in value), word=conjunction, limit=None)
        text = super().format_field(value, format_spec)
        return text if format_spec.startswith("?") else self._escape(text)  # Those words are the author's.
