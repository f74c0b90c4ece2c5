"""Runs the commands of a state machine, and separates the cluster's refusals from mistakes in the test."""

import asyncio
from collections.abc import Awaitable
from typing import NoReturn

from kubesim.client.client import Client
from kubesim.kubectl import Kubectl, KubectlError, ManifestError
from kubesim.kubectl.errors import FAILURES
from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.test_run.own_errors import MISSPELLINGS

COMMAND_SECONDS_MAX = 100


class RequestSentError(Exception):
    """A command has passed kubectl's own checks."""


class NoTransport:
    """Ends a command at its first request."""

    def request(self, request: object) -> NoReturn:
        """Raises RequestSentError."""
        raise RequestSentError(request)

    watch = request
    connect = request


async def run_command(kubectl: Kubectl, line: str) -> str:
    """Why a command fails, or "" if it succeeds in time. Raises MistakeError if it would fail on every cluster."""
    try:
        if not (refusal := await refusal_of(kubectl.run(line), f"kubectl {line}")):
            return ""
        transport = NoTransport()
        offline = Kubectl(Client(transport, "kubectl"), kubectl.folder)
        offline.make_connection = transport.request
        await offline.run(line)
    except (KubectlError, ManifestError) as error:
        raise MistakeError(f"kubectl {line}: {error}") from None
    except RequestSentError:
        pass
    return refusal


async def refusal_of(work: Awaitable[object], what: str) -> str:
    """Why the API server does not accept the requests in time; "" if it does."""
    try:
        async with asyncio.timeout(COMMAND_SECONDS_MAX):
            await work
    except (*FAILURES, TimeoutError) as error:
        if MISSPELLINGS.search(str(error)):
            raise MistakeError(f"{what}: {error}") from None
        return str(error) or "it timed out"
    return ""
