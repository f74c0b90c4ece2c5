"""nginx follows its configuration."""

import pytest

from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.nginx import Nginx
from kubesim.containers.nginx_config import ConfigurationError
from kubesim.containers.shell.files import Files

SITE = "/etc/nginx/conf.d/default.conf"


def nginx(site: str = "", **files: str) -> Nginx:
    made = Files()
    made.show(ContainerEnvironment(image="nginx:1.27"))
    if site:
        assert not made.write(SITE, site.encode())
    for name, text in files.items():
        made.make_directory("/www")
        assert not made.write(f"/www/{name.replace('_', '.')}", text.encode())
    return Nginx(made)


def get(server: Nginx, path: str, port: int = 80, **headers: str) -> HttpAnswer:
    return server.answer(HttpRequest("GET", path, headers), "web-1", port)


def test_nginx_serves_its_welcome_page_by_default() -> None:
    server = nginx()
    assert server.ports == (80,)
    assert b"Welcome to nginx!" in get(server, "/").body
    assert (get(server, "/nope").code, get(server, "/", 81).code) == (404, 404)


@pytest.mark.parametrize(
    ("inside", "path", "code", "body"),
    [
        ('location / { return 200 "hi $hostname\\n"; }', "/x", 200, b"hi web-1\n"),
        ("root /www;", "/", 200, b"home"),
        ("root /www;", "/a.txt", 200, b"text"),
        ("root /www; location / { try_files $uri /index.html; }", "/deep/link", 200, b"home"),
        ("location /files/ { alias /www/; }", "/files/a.txt", 200, b"text"),
        ("root /www; location = /a.txt { return 403; }", "/a.txt", 403, None),
        ("root /www; location ~ [.]txt$ { return 410; } location /a { return 200 a; }", "/a.txt", 410, None),
        ("return 301 https://$host$request_uri;", "/x?y=1", 301, None),
    ],
)
def test_nginx_selects_a_location_by_exact_path_pattern_or_longest_prefix(
    inside: str, path: str, code: int, body: bytes | None
) -> None:
    server = nginx(f"server {{ listen 8080; {inside} }}", index_html="home", a_txt="text")
    answer = get(server, path, 8080, host="example.com")
    assert answer.code == code
    assert body is None or answer.body == body
    assert answer.headers.get("Location", "https://example.com/x?y=1") == "https://example.com/x?y=1"


def test_proxy_pass_forwards_to_another_server() -> None:
    """If the `proxy_pass` URL has a path, it replaces the prefix of the location."""
    server = nginx("server { location /api/ { proxy_pass http://api:90/v1/; } location / { proxy_pass http://web; } }")
    assert get(server, "/api/x?y=1").upstream == "http://api:90/v1/x?y=1"
    assert get(server, "/home").upstream == "http://web/home"


@pytest.mark.parametrize(
    ("site", "words"),
    [
        ("server { listen 80 }", 'unexpected "}"'),
        ("server { listen 80;", 'unexpected end of file, expecting "}"'),
        ("server { listen 80; }}", 'unexpected "}"'),
        ("listen 80; { }", 'unexpected "{"'),
    ],
)
def test_a_configuration_with_a_mistake_is_refused(site: str, words: str) -> None:
    with pytest.raises(ConfigurationError) as refused:
        nginx(site)
    assert str(refused.value) == f"{words} in {SITE}:1"


def test_a_repeated_request_gets_the_current_file() -> None:
    files = Files()
    page = "/usr/share/nginx/html/a.txt"
    files.show(ContainerEnvironment(image="nginx:1.27"))
    server = Nginx(files)
    assert get(server, "/a.txt").code == 404
    files.show(ContainerEnvironment(image="nginx:1.27", files={page: File(b"mounted")}))
    assert get(server, "/a.txt").body == b"mounted"
    for text in (b"written", b"written again"):
        assert not files.write(page, text)
        assert get(server, "/a.txt").body == text
