"""Replaces an application's credentials with example values, because teachers publish their drafts.

`places` visits the texts that can hold a value. `finder` locates the values in one text, with `connections`,
`positions`, `inserts` and `files`. `replacing` visits all texts twice: to collect the values, and to replace them.
"""

from kubesim.drafts.credentials.replacing import Replaced, replace_credentials

__all__ = ["Replaced", "replace_credentials"]
