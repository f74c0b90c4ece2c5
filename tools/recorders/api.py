"""Records the responses to the generated API requests. Each file gets a new API server without other components."""

import asyncio
from contextlib import closing
from pathlib import Path

from msgspec.structs import replace

from kubesim_fidelity.api.comparison import compare
from kubesim_fidelity.api.player import RawResponse, create_fixtures, play_case
from kubesim_fidelity.api.recording import Case, Header, RecordedRequest, Recording, read_recording
from tools.real_control_plane import real_control_plane
from tools.recorders.golden import GOLDEN, write_lines
from tools.recorders.requests import Connection


def record() -> None:
    """The responses to the generated API requests."""
    for path in sorted((GOLDEN / "api").glob("*.jsonl.gz")):
        _record_file(path)


def _record_file(path: Path) -> None:
    recording = read_recording(path)
    with real_control_plane(components=()) as plane, closing(Connection(plane)) as server:
        cases = asyncio.run(_answered(server, recording))
    write_lines(path, [Header("api", recording.fixtures), *cases])


async def _answered(server: Connection, recording: Recording) -> list[Case]:
    """A case whose response has changed is sent again, and left out if it has two responses."""

    async def send(request: RecordedRequest) -> RawResponse:
        return server.send(request)

    await create_fixtures(send, recording)
    cases = []
    changed = 0
    for old in recording.cases:
        case = replace(old, real=await play_case(send, old))
        if compare(old, case.real) is None:
            cases.append(old)
        elif compare(case, await play_case(send, old)) is None:
            cases.append(case)
            changed += 1
        else:
            print(f"seed {old.seed} has two responses, and is left out")
    print(f"{changed} of {len(cases)} responses have changed")
    return cases
