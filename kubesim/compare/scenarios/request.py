"""What to run on which real cluster. The command line imports this for its defaults, so it has no slow imports."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kubesim.compare.scenarios.errors import ComparisonError, NoRegistryError

if TYPE_CHECKING:
    from kubesim.client.kubeconfig import Access
    from kubesim.compare.real_cluster.session import Options

RUNS_MAX = 50
PARALLEL = 4


class RealRuns(NamedTuple):
    """The real cluster, what a scenario may do there, and how often it runs."""

    kubeconfig: Path | None = None
    context: str = ""
    runs: int = 1
    driver: str = "auto"
    allowed: tuple[str, ...] = ()
    allow_disruption: bool = False
    skip_impossible: bool = False
    keep: Path | None = None  # The directory for the results.
    any_version: bool = False
    parallel: int = PARALLEL
    recorded: bool = False  # Whether a recording that comes with kubesim replaces the real cluster.


@contextmanager
def connect(request: RealRuns) -> Iterator[tuple[Access, Options]]:
    """Yields the cluster's credentials and the session's options, and turns errors into `ComparisonError`."""
    from kubesim.client.kubeconfig import KubeconfigError, access_of, load
    from kubesim.compare.real_cluster.errors import RealClusterError, UnavailableRegistryError
    from kubesim.compare.real_cluster.session import Options

    options = Options(
        driver=request.driver, allowed_contexts=request.allowed, allow_disruption=request.allow_disruption,
        skip_impossible=request.skip_impossible, any_version=request.any_version,
    )  # fmt: skip
    try:
        yield access_of(load(request.kubeconfig), request.context), options
    except UnavailableRegistryError as error:
        raise NoRegistryError(str(error)) from None
    except (KubeconfigError, RealClusterError) as error:
        raise ComparisonError(str(error)) from None
