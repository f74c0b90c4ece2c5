"""Validation that several kinds share, mainly of Pod specs. The messages are upstream's.

Each `validate_*` function returns a list of field errors, which is empty for a valid value. Start with `pod.py`.
Kind-specific validation is in `kubesim.apiserver.kinds`.
"""
