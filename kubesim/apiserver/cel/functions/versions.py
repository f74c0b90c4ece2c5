"""semver(). Upstream: k8s.io/apiserver/pkg/cel/library/semverlib.go, github.com/blang/semver."""

import re

from kubesim.api.go_text import go_quote
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation, parses_with
from kubesim.apiserver.cel.values import UINT_MAX, Opaque

KIND = "kubernetes.Semver"


def _parse(text: str, normalize: bool = False) -> Opaque:
    """Parses a version into a tuple that sorts by semantic version precedence."""
    if normalize:
        text = _normalize(text)
    if not text:
        raise EvaluationError("Version string empty")
    if text.count(".") < 2:
        raise EvaluationError("No Major.Minor.Patch elements found")
    major, minor, rest = text.split(".", 2)
    rest, has_build, build = rest.partition("+")
    patch, has_prerelease, prerelease = rest.partition("-")
    numbers = (_number(major, "Major number"), _number(minor, "Minor number"), _number(patch, "Patch number"))
    identifiers = _identifiers(prerelease, "Prerelease") if has_prerelease else []
    if has_build:
        _identifiers(build, "Build meta data")
    return Opaque(KIND, (*numbers, not has_prerelease, tuple(map(_precedence, identifiers))))


def _normalize(text: str) -> str:
    parts = [re.sub("^0+(?=[0-9])", "", part) for part in text.removeprefix("v").split(".", 2)]
    if len(parts) < 3 and re.search("[-+]", parts[-1]):
        raise EvaluationError("short version cannot contain PreRelease/Build meta data")
    return ".".join(parts + ["0"] * (3 - len(parts)))


def _number(text: str, name: str) -> int:
    if not text:
        raise EvaluationError('strconv.ParseUint: parsing "": invalid syntax')
    if not re.fullmatch("[0-9]+", text):
        raise EvaluationError(f"Invalid character(s) found in {name.lower()} {go_quote(text)}")
    if text != "0" and text.startswith("0"):
        raise EvaluationError(f'{name} must not contain leading zeroes "{text}"')
    if len(text) > len(str(UINT_MAX)) or int(text) > UINT_MAX:
        raise EvaluationError(f'strconv.ParseUint: parsing "{text}": value out of range')
    return int(text)


def _identifiers(text: str, name: str) -> list[str]:
    identifiers = text.split(".")
    for identifier in identifiers:
        if not identifier:
            raise EvaluationError(f"{name} is empty")
        if not re.fullmatch("[0-9A-Za-z-]+", identifier):
            raise EvaluationError(f"Invalid character(s) found in {name.lower()} {go_quote(identifier)}")
    return identifiers


def _precedence(identifier: str) -> tuple[str, int]:
    """Numbers sort by value, and before all other identifiers."""
    return ("", _number(identifier, "Numeric PreRelease version")) if identifier.isdigit() else (identifier, 0)


def _compare(one: Opaque, other: Opaque) -> int:
    return int(one.value > other.value) - int(one.value < other.value)


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    ("semver(string): kubernetes.Semver", _parse),
    ("semver(string, bool): kubernetes.Semver", _parse),
    ("isSemver(string): bool", parses_with(_parse)),
    ("isSemver(string, bool): bool", parses_with(_parse)),
    ("kubernetes.Semver::major(): int", lambda version: version.value[0]),
    ("kubernetes.Semver::minor(): int", lambda version: version.value[1]),
    ("kubernetes.Semver::patch(): int", lambda version: version.value[2]),
    ("kubernetes.Semver::isLessThan(kubernetes.Semver): bool", lambda a, b: _compare(a, b) < 0),
    ("kubernetes.Semver::isGreaterThan(kubernetes.Semver): bool", lambda a, b: _compare(a, b) > 0),
    ("kubernetes.Semver::compareTo(kubernetes.Semver): int", _compare),
)
