"""`kubesim etcd serve`: TLS and startup errors."""

import errno
import ssl
from pathlib import Path
from unittest.mock import Mock

import pytest
from aiohttp import ClientSession, TCPConnector

from kubesim.etcd import PutRequest, RangeRequest
from kubesim.etcd.errors import RequestTimedOutError
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.etcd.grpc.process import EtcdProcess, ServeError, Tls, locked
from kubesim.etcd.grpc.server import LOOPBACK
from kubesim.serve.profiles.certificates import ensure


async def test_tls_serves_grpc_and_json_to_clients_with_a_certificate(serve, sim, tmp_path: Path) -> None:
    files = ensure(tmp_path)
    tls = Tls(files.server, files.server_key, files.authority)
    context = ssl.create_default_context(cafile=str(files.authority))
    context.load_cert_chain(files.admin, files.admin_key)
    async with serve(sim, tls.context(), context) as client:
        await client.put(PutRequest(b"a", b"1"))
        connector = TCPConnector(ssl=context)
        async with ClientSession(f"https://{LOOPBACK}:{client.port}", connector=connector) as http:
            assert (await (await http.get("/health")).json())["health"] == "true"
        stranger = GrpcClient(LOOPBACK, client.port, ssl.create_default_context(cafile=str(files.authority)))
        with pytest.raises(RequestTimedOutError):
            await stranger.range(RangeRequest(b"a"))
        stranger.close()


def test_a_second_etcd_cannot_use_the_same_data_directory(tmp_path: Path) -> None:
    with locked(tmp_path), pytest.raises(ServeError, match="another etcd uses"), locked(tmp_path):
        pass


def test_invalid_certificate_files_are_named_in_the_error(tmp_path: Path) -> None:
    file = tmp_path / "server.crt"
    file.write_text("no certificate")
    with pytest.raises(ServeError, match=r"server\.crt"):
        Tls(file, file).context()


async def test_a_privileged_port_is_reported_without_a_traceback(tmp_path: Path) -> None:
    server = Mock(start=Mock(side_effect=PermissionError(errno.EACCES, "Permission denied")))
    with pytest.raises(ServeError, match="port 80 cannot be used"):
        await EtcdProcess(tmp_path, 80, print)._listen(server, None)
