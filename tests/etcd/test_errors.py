"""etcd errors: their class hierarchy and their messages."""

from kubesim.etcd import EtcdError, RequestTimedOutError
from kubesim.etcd import errors as module

KINDS = [kind for kind in EtcdError.__subclasses__() if kind.__module__ == module.__name__]


def test_every_error_has_etcds_message_and_a_grpc_status() -> None:
    assert len({kind.message for kind in KINDS}) == len(KINDS)
    for kind in KINDS:
        assert str(kind()).startswith("etcdserver: ")
        assert kind.code in (3, 5, 8, 9, 11, 14)
        assert kind.reason


def test_only_a_timeout_is_an_indefinite_error() -> None:
    assert [kind for kind in KINDS if not kind.definite] == [RequestTimedOutError]


def test_the_error_hierarchy_in_the_module_docstring_is_complete() -> None:
    drawn = [line.split()[1] for line in (module.__doc__ or "").splitlines() if line[:1] in ("├", "└")]
    assert drawn == [kind.__name__ for kind in KINDS]
