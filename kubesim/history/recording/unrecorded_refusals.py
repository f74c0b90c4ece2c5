"""Completes a failed pull in a recording from a real cluster, or from 0.7.0 or earlier. These have only its error."""

import re

# What the errors of the three runtimes have in common. They quote the image's name, so single words come last.
REFUSALS = {
    "dial tcp|Service Unavailable|Timeout exceeded|deadline exceeded": "unavailable",
    "toomanyrequests|Too Many Requests": "limit",
    "not found|manifest unknown|name unknown": "no-tag",
    "denied|[Uu]nauthorized|authoriz|authentic|credentials|password": "denied",
}


def refusal_in(error: str, *, is_public: bool) -> str:
    """The kind of the registry's `Refusal`, as far as the text shows it; "" for any other error."""
    refusal = next((kind for pattern, kind in REFUSALS.items() if re.search(pattern, error)), "")
    # Docker Hub denies access to a repository that does not exist.
    return "no-repository" if refusal == "denied" and is_public else refusal
