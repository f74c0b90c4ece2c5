"""Validation of APIServices."""

from typing import Any

import pytest

from kubesim.api.resources import API_SERVICES
from kubesim.apiserver.kinds.apiregistration import APIServiceStrategy


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        (None, "spec.group: Required value: only v1 may have an empty group"),
        ({"group": "g.io", "version": "v2"}, 'must be `spec.version+"."+spec.group`: "v2.g.io"'),
        ({"group": "g.io", "version": "v1", "groupPriorityMinimum": 20_001}, "must be positive and less than 20000"),
        ({"group": "g.io", "version": "v1", "service": {}}, "spec.service.namespace: Required value"),
        ({"group": "g.io", "version": "v1", "insecureSkipTLSVerify": True}, "may not have insecureSkipTLSVerify"),
    ],
)
def test_an_api_service_needs_a_valid_spec_that_matches_its_name(spec: Any, words: str) -> None:
    problems = APIServiceStrategy(API_SERVICES).validate({"metadata": {"name": "v1.g.io"}, "spec": spec})
    assert any(words in f"{problem.field}: {problem.message}" for problem in problems)
