"""The two test environments for controllers, and factories for their objects."""

from collections.abc import Callable

import pytest

from kubesim.api.stored import Object
from tests.controllers.plane import Plane
from tests.controllers.workload_world import World, deployment, replica_set


@pytest.fixture
def plane() -> type[Plane]:
    """An environment for controllers that need no running Pods: its kubelets only send heartbeats."""
    return Plane


@pytest.fixture
def make_world() -> type[World]:
    """An environment for workload controllers, in which Pods are bound and started."""
    return World


@pytest.fixture
def make_deployment() -> Callable[..., Object]:
    """A factory for Deployments."""
    return deployment


@pytest.fixture
def make_replica_set() -> Callable[..., Object]:
    """A factory for ReplicaSets."""
    return replica_set
