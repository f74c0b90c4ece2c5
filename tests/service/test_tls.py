"""The quick import of aiohttp."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from kubesim.service.certificates import ensure
from kubesim.service.tls import import_aiohttp_without_authorities

TRUSTED = """
from kubesim.service.tls import import_aiohttp_without_authorities
import_aiohttp_without_authorities()
from kubesim.scheduler.extenders.config import ExtenderConfig
from kubesim.scheduler.extenders.http import _tls
print(_tls(ExtenderConfig(url_prefix="https://127.0.0.1")).cert_store_stats()["x509_ca"])
"""


def test_an_extender_is_still_checked_against_the_authorities_of_the_machine(tmp_path: Path) -> None:
    """Teaches: only aiohttp's own default context goes without them."""
    environment = os.environ | {"SSL_CERT_FILE": str(ensure(tmp_path).authority)}
    done = subprocess.run([sys.executable, "-c", TRUSTED], env=environment, capture_output=True, text=True)
    assert (done.stdout, done.stderr) == ("1\n", "")


def test_the_environment_is_left_as_it_was(monkeypatch: pytest.MonkeyPatch) -> None:
    """Teaches: the scripts of an exercise inherit it."""
    monkeypatch.delenv("SSL_CERT_FILE", raising=False)
    import_aiohttp_without_authorities()
    assert "SSL_CERT_FILE" not in os.environ
