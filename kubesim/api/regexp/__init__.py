r"""Go's regular expressions: patterns of custom resources, and `matches`, `find` and `findAll` in expressions.

    compile(r"^(?i)(low|high)$").matches("HIGH")   # True
    compile("a(?=b)")   # PatternError: error parsing regexp: invalid or unsupported Perl syntax: `(?=`

Python's `re` reads other patterns (no `(?i)` in the middle, no `\pL`, `\d` for digits of every script), and tries one
way after another: `(a*)*b` never ends. Here all ways are followed at once, so that time grows with the text alone.

syntax.py parses a pattern, and matcher.py compiles and runs it. extended.py and searcher.py add what the shell's tools
need: submatches, POSIX's longest match and pauses. Upstream: regexp and regexp/syntax in Go.
"""

from __future__ import annotations

from kubesim.api.regexp.matcher import Pattern, compile  # noqa: A004
from kubesim.api.regexp.syntax import PatternError

__all__ = ["Pattern", "PatternError", "compile"]
