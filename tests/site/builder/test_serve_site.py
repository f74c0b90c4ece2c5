"""The server that a built site contains."""

import shutil
import subprocess
import sys
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit

from kubesim.site.builder import serve_site

WITH_WRONG_REGISTRY = """
import mimetypes, runpy, sys
mimetypes.add_type("text/plain", ".js")
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
"""


def test_scripts_have_their_type_without_kubesim_and_despite_the_registry_of_windows(tmp_path):
    script = shutil.copy(serve_site.__file__, tmp_path)
    (tmp_path / "offline.js").touch()
    command = [sys.executable, "-I", "-S", "-c", WITH_WRONG_REGISTRY, script, "0", "--bind", "127.0.0.1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            with closing(HTTPConnection(urlsplit(server.stdout.readline().split()[1]).netloc)) as connection:
                connection.request("GET", "/offline.js")
                with connection.getresponse() as response:
                    assert (response.status, response.headers["Content-Type"]) == (200, "text/javascript")
        finally:
            server.terminate()
