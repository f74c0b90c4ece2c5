r"""Go's regular expressions: patterns of custom resources, and `matches`, `find` and `findAll` in CEL.

    compile(r"^(?i)(low|high)$").matches("HIGH")   # True
    compile("a(?=b)")   # PatternError: error parsing regexp: invalid or unsupported Perl syntax: `(?=`

Python's `re` has a different syntax (no `(?i)` in the middle, no `\pL`, `\d` matches digits of every script), and it
backtracks, so `(a*)*b` takes exponential time. This engine follows all alternatives at once, in time linear in the
text.

syntax.py parses a pattern, and matcher.py compiles and runs it. extended.py and searcher.py add what the shell's tools
need: submatches, POSIX's longest match and pauses.

Upstream: regexp and regexp/syntax in Go.
"""

from kubesim.api.regexp.matcher import Pattern, compile  # noqa: A004
from kubesim.api.regexp.syntax import PatternError

__all__ = ["Pattern", "PatternError", "compile"]
