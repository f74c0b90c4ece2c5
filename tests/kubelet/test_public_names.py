"""What a program may import from `kubesim.kubelet`, wherever it is defined."""

from __future__ import annotations

import kubesim.kubelet
import kubesim.runtime


def test_runtime_names_can_still_be_imported_from_the_kubelet_package() -> None:
    """Programs that were written before the runtime became a separate package must keep working."""
    for name in ("HOLLOW", "PLAUSIBLE", "Behaviour", "ContainerRuntime", "PodPorts", "Profile", "Registries",
                 "Workload", "make_registries", "make_runtime"):  # fmt: skip
        assert getattr(kubesim.kubelet, name) is getattr(kubesim.runtime, name)
