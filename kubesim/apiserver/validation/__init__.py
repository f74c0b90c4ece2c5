"""Validation that several kinds share, mainly of Pod specs. The messages are upstream's.

Each `validate_*` function returns a list of field errors, which is empty for a valid value. Start with `pod.py`.
Kind-specific validation is in `kubesim.apiserver.kinds`.

Errors and warnings can come in another order than upstream's, and an invalid object can lack a secondary error. An
empty list or map counts as absent, and the control characters 0x1c to 0x1f count as whitespace.
"""
