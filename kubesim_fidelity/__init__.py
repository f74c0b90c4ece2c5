"""Measures kubesim's fidelity: replays recordings of a real control plane and counts the matches.

`kubesim fidelity` and the tests use this package.
"""

import kubesim  # noqa: F401  Its import finder also serves this package's old paths.
