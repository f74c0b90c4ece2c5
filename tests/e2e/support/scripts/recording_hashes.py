"""Runs lessons and the setup of exercises. As a program, in Pyodide, it runs all of them."""

import json
from hashlib import sha256
from io import BytesIO
from pathlib import Path

from kubesim.lessons.course import files
from kubesim.lessons.exercise import load_exercise
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run


def hash_of(path: Path) -> str:
    loaded, recording = load_scenario(path) if path.name == "scenario.yaml" else load_exercise(path).start, BytesIO()
    try:
        run(lambda: run_scenario(loaded, lambda _: None, trace_to=recording))
    except Exception as error:
        return repr(error)
    return sha256(recording.getvalue()).hexdigest()


if __name__ == "__main__":
    Path("/out/hashes").write_text(json.dumps({step: hash_of(path) for step, path in files().items()}))
