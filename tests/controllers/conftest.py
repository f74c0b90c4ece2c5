"""The two test environments for controllers, and factories for their objects."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from kubesim.api.stored import Object
from tests.controllers.plane import Plane
from tests.controllers.workload_world import World, deployment, replica_set


@pytest.fixture
def plane() -> type[Plane]:
    """For the controllers that keep house: kubelets only beat."""
    return Plane


@pytest.fixture
def make_world() -> type[World]:
    """For the controllers of workloads: something binds and runs their Pods."""
    return World


@pytest.fixture
def make_deployment() -> Callable[..., Object]:
    """Makes a Deployment."""
    return deployment


@pytest.fixture
def make_replica_set() -> Callable[..., Object]:
    """Makes a ReplicaSet."""
    return replica_set
