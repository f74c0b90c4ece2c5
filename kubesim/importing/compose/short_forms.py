"""Expands the short forms of a Compose file to their long forms.

`"8080:80"` is a port with `published` and `target`, `"data:/var/lib"` is a volume with `source` and `target`, and
`["A=1"]` is a mapping. Files are merged in long form, so that one file can use a list and the next a mapping.

Unlike in Compose, a duration needs a digit before its decimal point, and a command line is split by the rules of
`shlex`: it does not end at an unquoted `&&`, and backslashes in double quotes are kept.

Upstream: compose-spec/compose-go, transform/ and format/volume.go.
"""

import re
import shlex
from collections.abc import Mapping
from typing import Any

PORT = re.compile(
    r"""(?:(?P<ip>\[[0-9a-fA-F:.]+\]|\d+\.\d+\.\d+\.\d+|::1?|):)?
    (?:(?P<published>\d+(?:-\d+)?)?:)?(?P<target>\d+(?:-\d+)?)(?:/(?P<protocol>tcp|udp|sctp))?""",
    re.VERBOSE,
)
WINDOWS_PATH = re.compile(r"^[A-Za-z]:[\\/]")
DURATION = re.compile(r"(\d+(?:\.\d+)?)(us|ms|s|m|h|d)")
SECONDS = {"us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}
SIZE = re.compile(r"(\d+(?:\.\d+)?) *([kmgt]?)i?b?", re.IGNORECASE)


def mapping(value: Any) -> Any:
    """`["A=1", "B"]` as `{"A": "1", "B": None}`."""
    if not isinstance(value, list):
        return value
    if any(isinstance(item, dict) for item in value):
        raise ValueError('in a list, write NAME=value, and put it in quotes if it contains ": "')
    pairs = [str(item).partition("=") for item in value]
    return {name: text if equals else None for name, equals, text in pairs}


def hosts(value: Any) -> Any:
    """`["db:10.0.0.1"]` or `["db=10.0.0.1"]` as `{"db": ["10.0.0.1"]}`."""
    found: dict[str, list[str]] = {}
    if isinstance(value, list):
        for item in value:
            if not isinstance(item, str) or not re.search("[=:]", item):
                raise ValueError(f'"{item}" is not a valid entry; write HOST=ADDRESS')
            name, address = re.split("[=:]", item, maxsplit=1)
            found.setdefault(name, []).append(address)
        return found
    return {name: items(each) for name, each in value.items()} if isinstance(value, dict) else value


def optional_mapping(value: Any) -> Any:
    """Expands a key without a value to an empty mapping."""
    return {} if value is None else value


def items(value: Any) -> Any:
    """Wraps a single string in a list."""
    return [value] if isinstance(value, str) else value


def names(value: Any) -> Any:
    """`["front", "back"]` as `{"front": None, "back": None}`."""
    return dict.fromkeys(value) if is_string_list(value) else value


def dependencies(value: Any) -> Any:
    """`["db"]` as `{"db": {"condition": "service_started"}}`."""
    return {name: {"condition": "service_started"} for name in value} if is_string_list(value) else value


def is_string_list(value: Any) -> bool:
    """Whether a value is a list of strings."""
    return isinstance(value, list) and all(isinstance(item, str) for item in value)


def words(value: Any) -> Any:
    """Splits a command line into words; Compose does not run it in a shell."""
    if not isinstance(value, str):
        return value
    try:
        return shlex.split(value)
    except ValueError as error:
        raise ValueError(f'"{value}" is not a valid command line: {str(error).lower()}') from None


def test(value: Any) -> Any:
    """Expands a health check's command line to the list form of `test`."""
    return ["CMD-SHELL", value] if isinstance(value, str) else value


def field(name: str, value: Any) -> Any:
    """Expands a string to a mapping with that one field."""
    return {name: value} if isinstance(value, str | int) else value


def fields(name: str, value: Any) -> Any:
    """Expands a string, or a list of strings, to a list of mappings with that one field."""
    return [field(name, item) for item in value] if isinstance(value, list) else [field(name, value)]


def ports(value: Any) -> Any:
    """Every port in long form; a range is expanded to single ports."""
    if not isinstance(value, list):
        return value
    return [each for item in value for each in (_ports(str(item)) if isinstance(item, str | int) else [item])]


def _ports(text: str) -> list[dict[str, Any]]:
    found = PORT.fullmatch(text.lower())
    if found is None:
        raise ValueError(f'"{text}" is not a valid port; write "8080:80" to publish container port 80 on port 8080')
    targets = _range(found["target"])
    published = _range(found["published"] or "")
    if published and len(targets) != len(published) and len(targets) > 1:
        raise ValueError(f'the two ranges in "{text}" differ in length')
    if published and len(targets) == 1:
        published = published[:1]  # Compose picks any free port of the range.
    long: dict[str, Any] = {"mode": "ingress", "protocol": found["protocol"] or "tcp"}
    if found["ip"]:
        long["host_ip"] = found["ip"].strip("[]")
    return [
        {**long, "target": target, **({"published": str(published[place])} if published else {})}
        for place, target in enumerate(targets)
    ]


def _range(text: str) -> list[int]:
    first, _, last = text.partition("-")
    if first and (highest := max(int(first), int(last or first))) > 65535:
        raise ValueError(f"{highest} is not a valid port; the maximum is 65535")
    if last and int(last) < int(first):
        raise ValueError(f"{text} is not a valid range of ports")
    return list(range(int(first), int(last or first) + 1)) if first else []


def volumes(value: Any) -> Any:
    """Every volume in its long form."""
    return [_volume(item) if isinstance(item, str) else item for item in value] if isinstance(value, list) else value


def _volume(value: str) -> dict[str, Any]:
    """`"data:/var/lib:ro"` in its long form."""
    drive, rest = (value[:2], value[2:]) if WINDOWS_PATH.match(value) else ("", value)
    parts = (drive + rest.partition(":")[0], *rest.split(":")[1:])
    if not all(parts) or len(parts) > 3:
        raise ValueError(f'"{value}" is not a valid volume; write "NAME:/path/in/the/container" or "./directory:/path"')
    if len(parts) == 1:
        return {"type": "volume", "target": parts[0]}
    source = parts[0]
    target = parts[1]
    options = parts[2].split(",") if len(parts) > 2 else []
    is_path = bool(drive) or source[:1] in "./~"
    return {"type": "bind" if is_path else "volume", "source": source, "target": target, **_volume_options(options)}


def _volume_options(options: list[str]) -> dict[str, Any]:
    """The options of a volume's short form as fields of the long form. Compose ignores unknown ones."""
    long: dict[str, Any] = {}
    for option in options:
        if option == "ro":
            long["read_only"] = True
        elif option == "nocopy":
            long["volume"] = {"nocopy": True}
        elif option in ("cached", "delegated", "consistent"):
            long["consistency"] = option
        elif option in ("z", "Z"):
            long.setdefault("bind", {})["selinux"] = option
        elif option.removeprefix("r") in ("private", "shared", "slave"):
            long.setdefault("bind", {})["propagation"] = option
    return long


def seconds(value: Any) -> Any:
    """`1m30s` as 90."""
    if not isinstance(value, str):
        return value
    if value.isdigit():
        return int(value)
    found = DURATION.findall(value)
    if not found or "".join(number + unit for number, unit in found) != value:
        raise ValueError(f'"{value}" is not a valid duration; write 30s or 1m30s')
    return sum(float(number) * SECONDS[unit] for number, unit in found)


def size(value: Any) -> Any:
    """`512m` in bytes."""
    if not isinstance(value, str):
        return value
    found = SIZE.fullmatch(value)
    if found is None:
        raise ValueError(f'"{value}" is not a valid size; write 512m or 2g')
    return round(float(found[1]) * 1024 ** "bkmgt".index(found[2].lower() or "b"))


def mode(value: Any) -> Any:
    """A file's permissions, which are octal."""
    return int(value, 8) if isinstance(value, str) and re.fullmatch("[0-7]+", value) else value


def without_extensions(value: Any) -> Any:
    """A mapping without its `x-` extension fields."""
    if isinstance(value, Mapping):
        return {name: each for name, each in value.items() if not str(name).startswith("x-")}
    return value
