"""`build`: the `docker build` command that matches it, and the ports that the Dockerfile exposes."""

import re
import shlex
from collections.abc import Iterable, Mapping
from pathlib import Path

from kubesim.importing.compose.schema.service import Build

STAGE = re.compile(r"^\s*FROM\s+(?:--\S+\s+)*(\S+)(?:[ \t]+AS\s+(\S+))?", re.IGNORECASE | re.MULTILINE)
EXPOSE = re.compile(r"^\s*EXPOSE\s+(.+)$", re.IGNORECASE | re.MULTILINE)


def build_command(build: Build, image: str, directory: str, platform: str) -> str:
    """The shell command that builds `image`. `directory` is the context as the user sees it."""
    options: dict[str, Iterable[str]] = {
        "-t": [image, *build.tags],
        "-f": [dockerfile_argument(build, directory)],
        "--target": [build.target],
        "--build-arg": assignments(build.args),
        "--build-context": assignments(build.additional_contexts),
        "--cache-from": build.cache_from,
        "--cache-to": build.cache_to,
        "--allow": build.entitlements,
        "--label": assignments(build.labels),
        "--network": [build.network],
        "--no-cache-filter": build.no_cache_filter,
        "--platform": [",".join(build.platforms) or platform],
        "--provenance": [build.provenance],
        "--sbom": [build.sbom],
        "--shm-size": [str(build.shm_size or "")],
        "--ssh": assignments(build.ssh),
    }
    words = [word for flag, values in options.items() for value in values if value for word in (flag, value)]
    switches = [flag for flag, is_set in (("--no-cache", build.no_cache), ("--pull", build.pull)) if is_set]
    return shlex.join(["docker", "build", *words, *switches, directory])


def dockerfile_argument(build: Build, directory: str) -> str:
    """The value of `-f`, which is relative to the working directory and not to the context; empty for the default."""
    if build.dockerfile_inline:
        return "-"
    if build.dockerfile == "Dockerfile":
        return ""
    if "://" in directory or Path(build.dockerfile).is_absolute():
        return build.dockerfile
    return f"{directory}/{build.dockerfile}"


def assignments(pairs: Mapping[str, str | None]) -> list[str]:
    """`NAME=value` for each pair, or `NAME` where Docker takes the value from the environment."""
    return [name if value is None else f"{name}={value}" for name, value in pairs.items()]


def exposed_ports(dockerfile: str, target: str) -> list[str]:
    """The arguments of EXPOSE in the target stage, by default the last one, and in the stages that it is based on."""
    preamble, *parts = STAGE.split(dockerfile)
    exposed = exposed_in(preamble)
    by_stage: dict[str, list[str]] = {}
    for base, name, instructions in zip(parts[::3], parts[1::3], parts[2::3], strict=True):
        exposed = by_stage.get(base.lower(), []) + exposed_in(instructions)
        if name:
            by_stage[name.lower()] = exposed
    return by_stage.get(target.lower(), exposed)


def exposed_in(instructions: str) -> list[str]:
    """The arguments of all EXPOSE instructions in a text."""
    return [word.lower() for line in EXPOSE.findall(instructions) for word in line.split()]
