"""Directories in ~/.cache/kubesim/minikube that are built once for each version of their inputs."""

import fcntl
import hashlib
import shutil
from collections.abc import Callable, Iterable
from pathlib import Path

from tools.fetch_kubectl import cache_folder


def cached(name: str, inputs: Iterable[str], build: Callable[[Path], None]) -> Path:
    """The directory that `build` creates from these inputs. An interrupted build starts again."""
    version = hashlib.sha256("\0".join(inputs).encode()).hexdigest()[:12]
    directory = cache_folder() / "minikube" / f"{name}-{version}"
    directory.parent.mkdir(parents=True, exist_ok=True)
    with directory.with_suffix(".status").open("a+") as status:
        fcntl.flock(status, fcntl.LOCK_EX)
        status.seek(0)
        is_complete = bool(status.read()) and directory.exists()
        if not is_complete:
            print(f"Preparing {directory}", flush=True)
            status.truncate(0)
            if directory.exists():
                shutil.rmtree(directory)
            build(directory)
            status.write("complete\n")
    return directory


def file_version(path: Path) -> str:
    """An input that changes when a file is replaced. It is for files that are too large to read on every run."""
    status = path.stat()
    return f"{path.resolve()} {status.st_size} {status.st_mtime_ns}"
