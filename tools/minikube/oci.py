"""Writes container images as the static files of a registry, which any web server can serve."""

import hashlib
import io
import json
import tarfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

MEDIA_TYPE = "application/vnd.oci.image"


@dataclass(frozen=True)
class Blob:
    """A stored layer, configuration or manifest."""

    digest: str
    size: int

    def descriptor(self, kind: str) -> dict[str, object]:
        """How a manifest refers to this blob."""
        return {"mediaType": f"{MEDIA_TYPE}.{kind}", "digest": self.digest, "size": self.size}


@dataclass(frozen=True)
class Registry:
    """A directory with `blobs/DIGEST`, and `v2/REPOSITORY/manifests/REFERENCE` for each tag and digest."""

    directory: Path

    def add_blob(self, content: bytes) -> Blob:
        """Stores content under its digest."""
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        self._write(f"blobs/{digest}", content)
        return Blob(digest, len(content))

    def add_layer(self, files: Mapping[str, Path | str]) -> Blob:
        """Stores a layer of executable files. Each is the copy of a path, or has the given text."""
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            for name, source in files.items():
                content = source.read_bytes() if isinstance(source, Path) else source.encode()
                member = tarfile.TarInfo(name)
                member.mode = 0o755
                member.size = len(content)
                tar.addfile(member, io.BytesIO(content))
        return self.add_blob(archive.getvalue())

    def add_image(self, name: str, layers: Sequence[Blob], config: Mapping[str, object]) -> None:
        """Stores an image. Its name is `REPOSITORY:TAG`, without a registry."""
        description = {
            "architecture": "amd64",
            "os": "linux",
            "config": {
                "Env": ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin"],
                "Labels": {"stand-in-for": name},  # Gives each tag a different image ID.
                **config,
            },
            "rootfs": {"type": "layers", "diff_ids": [layer.digest for layer in layers]},
        }
        manifest = {
            "schemaVersion": 2,
            "mediaType": f"{MEDIA_TYPE}.manifest.v1+json",
            "config": self.add_blob(json.dumps(description).encode()).descriptor("config.v1+json"),
            "layers": [layer.descriptor("layer.v1.tar") for layer in layers],
        }
        content = json.dumps(manifest).encode()
        repository, tag = name.split(":")
        for reference in (tag, self.add_blob(content).digest):
            self._write(f"v2/{repository}/manifests/{reference}", content)

    def _write(self, name: str, content: bytes) -> None:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
