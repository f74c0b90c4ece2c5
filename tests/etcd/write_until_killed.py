"""An etcd member that writes as fast as it can and prints each acknowledged write, until a test kills it.

Usage: write_until_killed.py FOLDER RUN [FILE_BYTES_MAX]
"""

import resource
import signal
import sys
from pathlib import Path

from kubesim.etcd import Member, NoSpaceError, PutRequest
from kubesim.etcd.storage import Storage
from kubesim.sim import Simulation, run

SAVE_EVERY = 300


async def main(folder: Path, number: str, bytes_max: int) -> None:
    member = Member(Simulation(int(number)))
    member.attach_storage(Storage(folder))
    if bytes_max:  # A disk that fills up.
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (bytes_max, resource.RLIM_INFINITY))
    count = 0
    while True:
        count += 1
        key = f"{number}/{count % 50}"
        try:
            response = await member.put(PutRequest(key.encode(), f"{count}".encode() * 100))
            print(key, count, response.revision, flush=True)
            if count % SAVE_EVERY == 0:
                await member.save()
        except NoSpaceError:
            print("full", flush=True)
            resource.setrlimit(resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))


run(lambda: main(Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]) if len(sys.argv) > 3 else 0))
