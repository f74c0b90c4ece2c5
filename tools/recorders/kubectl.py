"""Records the output of the kubectl commands, with the same kubectl as before and three hollow nodes."""

import gzip
import json

import msgspec

from kubesim_fidelity.kubectl.player import Player
from kubesim_fidelity.kubectl.transcripts import Answer, Case, read_transcripts
from tools.fetch_kubectl import fetch
from tools.kubernetes_programs import find_program, release_of
from tools.real_control_plane import real_control_plane
from tools.recorders.golden import GOLDEN, write_json
from tools.recorders.hollow_nodes import hollow_nodes

RECORDING = GOLDEN / "kubectl" / "transcripts.json.gz"
JOBS = 2
PATIENCE = 10  # A case may take this many times as long as in kubesim.


def record() -> None:
    """The output of the kubectl commands; needs kubemark."""
    transcripts = read_transcripts(RECORDING)
    kubectl = fetch(transcripts.meta.versions["clientVersion"].partition("-")[0]) / "kubectl"
    cases = [msgspec.structs.replace(case, timeout=PATIENCE * case.timeout) for case in transcripts.cases]
    results: dict[str, list[Answer]] = {}

    def done(case: Case, answers: list[Answer]) -> None:
        results[case.id] = answers
        print(f"{len(results)}/{len(cases)} {case.id}", flush=True)

    with (
        real_control_plane() as plane,
        hollow_nodes(plane, transcripts.meta.nodes),
        Player(plane.kubeconfig, str(kubectl)) as player,
    ):
        player.play(cases, JOBS, done)
    written = json.loads(gzip.decompress(RECORDING.read_bytes()))
    versions = transcripts.meta.versions | {"serverVersion": release_of(find_program("kube-apiserver"))}
    meta = {"versions": versions, "nodes": transcripts.meta.nodes}
    write_json(
        RECORDING, {"meta": meta, "cases": [each | {"results": results[each["id"]]} for each in written["cases"]]}
    )
