"""kubectl's requests for paths, with the names of a scenario."""

from unittest.mock import AsyncMock, Mock

import pytest

from kubesim.api.connection import Reply
from kubesim.api.http_requests import HttpRequest
from kubesim.compare.real_cluster.errors import RefusedWriteError
from kubesim.compare.real_cluster.renamed_connection import RenamedConnection
from kubesim.compare.real_cluster.renaming import RenamedTransport


async def test_a_table_is_translated_in_both_directions_and_a_write_is_refused():
    chunks = [b'{"namespace":"kubesim-a-1","nodeName":"mini', b'kube-m02"}', b""]
    pages = AsyncMock(open=AsyncMock(return_value=Reply(AsyncMock(side_effect=chunks), Mock())))
    names = RenamedTransport(Mock(), {"node-1": "minikube-m02"}, "kubesim-a-1", "a-1", may_disrupt=True)
    connection = RenamedConnection(names, pages, int)
    http = HttpRequest("GET", "/api/v1/namespaces/default/pods", [("fieldSelector", "spec.nodeName=node-1")], {}, None)
    assert await (await connection.open(http)).body() == b'{"namespace":"default","nodeName":"node-1"}'
    with pytest.raises(RefusedWriteError):
        await connection.open(http._replace(method="DELETE"))
    sent = ("/api/v1/namespaces/kubesim-a-1/pods", [("fieldSelector", "spec.nodeName=minikube-m02")])
    assert [call.args[0][1:3] for call in pages.open.call_args_list] == [sent]
