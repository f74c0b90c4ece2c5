"""What a context of a kubeconfig means."""

import base64
import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.client.kubeconfig import Access, ExecConfig, Impersonation, KubeconfigError, access_of, load
from kubesim.client.kubeconfig.credentials import Credentials
from tests.client.kubeconfig.conftest import Write


def test_all_cluster_and_user_fields_are_parsed(write: Write, tmp_path: Path) -> None:
    """A relative path is relative to the kubeconfig file that contains it."""
    (tmp_path / "deep").mkdir()
    (tmp_path / "deep/ca.crt").write_bytes(b"CA")
    (tmp_path / "deep/me.key").write_bytes(b"KEY")
    file = write(
        "deep/config",
        cluster={"server": "https://k8s.example/prefix/", "certificate-authority": "ca.crt",
                 "tls-server-name": "kubernetes", "proxy-url": "http://proxy:3128"},
        user={"client-certificate-data": base64.b64encode(b"CERT").decode(), "client-key": "me.key",
              "as": "jane", "as-groups": ["a", "b"], "as-uid": "7", "as-user-extra": {"scopes": ["view"]}},
        context={"namespace": "team"},
    )  # fmt: skip
    assert access_of(load(file)) == Access(
        context="main", cluster="c", user="u", server="https://k8s.example/prefix", namespace="team",
        authority=b"CA", tls_server_name="kubernetes", proxy_url="http://proxy:3128", certificate=b"CERT", key=b"KEY",
        impersonation=Impersonation("jane", ("a", "b"), "7", (("scopes", ("view",)),)),
    )  # fmt: skip


def test_a_value_that_looks_like_a_number_stays_a_string(write: Write) -> None:
    access = access_of(load(write(user={"username": "yes", "password": "0123"})))
    assert (access.username, access.password) == ("yes", "0123")


async def test_a_usable_token_file_takes_precedence_over_a_token(write: Write, tmp_path: Path) -> None:
    """The token in a file can be rotated, so the file is read later, and repeatedly."""
    access = access_of(load(write(user={"token": "old", "tokenFile": "token"})))
    assert await Credentials(access).headers() == [("Authorization", "Bearer old")]
    (tmp_path / "token").write_text("")
    assert await Credentials(access).headers() == [("Authorization", "Bearer old")]
    (tmp_path / "token").write_text("new")
    assert await Credentials(access).headers() == [("Authorization", "Bearer new")]


def test_an_exec_plugin_configuration_is_parsed(write: Write, tmp_path: Path) -> None:
    """A command with a slash is a path; one without is looked up in $PATH."""
    plugin = {
        "apiVersion": "client.authentication.k8s.io/v1beta1", "command": "./login", "args": ["--for", "me"],
        "env": [{"name": "A", "value": "1"}], "installHint": "get it", "provideClusterInfo": True,
    }  # fmt: skip
    access = access_of(load(write(user={"exec": plugin})))
    assert access.exec == ExecConfig(
        "client.authentication.k8s.io/v1beta1", str(tmp_path / "login"), ("--for", "me"), (("A", "1"),), "get it",
        provide_cluster_info=True, interactive_mode="IfAvailable",
    )  # fmt: skip


def test_an_unknown_context_is_refused_with_a_list_of_the_known_ones(write: Write) -> None:
    with pytest.raises(KubeconfigError, match=r'^there is no context "minikube" in .*/config; there is main. A stop'):
        access_of(load(write()), "minikube")


def test_without_a_current_context_the_context_option_is_required(write: Write) -> None:
    with pytest.raises(KubeconfigError, match=r"has no current context; name one with --context; there is main$"):
        access_of(load(write(**{"current-context": ""})))


V1 = "client.authentication.k8s.io/v1"


def oidc(expires: int, **more: str) -> dict[str, Any]:
    """An auth-provider whose token ends at a second since 1970."""
    claims = base64.urlsafe_b64encode(json.dumps({"exp": expires}).encode()).decode().rstrip("=")
    return {"name": "oidc", "config": {"id-token": f"e30.{claims}.c2ln", **more}}


def test_the_id_token_of_oidc_is_the_bearer_token(write: Write) -> None:
    """oidc is the only auth-provider that v1.36 still has."""
    provider = oidc(expires=2**40)
    assert access_of(load(write(user={"auth-provider": provider}))).token == provider["config"]["id-token"]


PLUGIN = {"apiVersion": V1, "command": "login", "interactiveMode": "Never"}


@pytest.mark.parametrize("server", ["http://10.0.0.1:8080", "10.0.0.1:8080"])
@pytest.mark.parametrize("user", [{"token": "t"}, {"username": "me"}, {"exec": PLUGIN}, {"auth-provider": oidc(1)}])
def test_over_plain_http_no_credential_is_sent(server: str, user: dict[str, Any], write: Write) -> None:
    """A server address without a scheme also means plain HTTP."""
    access = access_of(load(write(cluster={"server": server}, user={**user, "as": "jane"})))
    assert access == Access(
        context="main", cluster="c", user="u", server="http://10.0.0.1:8080", impersonation=Impersonation("jane")
    )


@pytest.mark.parametrize("known", [{"token": "t"}, {"username": "me", "password": "p"}])
def test_static_credentials_take_precedence_over_an_exec_plugin(known: dict[str, Any], write: Write) -> None:
    """`kubectl config set-credentials --token` can leave both in one entry."""
    access = access_of(load(write(user={**known, "exec": PLUGIN})))
    assert (access.exec, access.token, access.username) == (None, known.get("token", ""), known.get("username", ""))


def test_the_exec_extension_of_a_cluster_keeps_its_value_types(write: Write) -> None:
    config = {"audience": "learners", "port": 443, "strict": True}
    extension = {"name": "client.authentication.k8s.io/exec", "extension": config}
    access = access_of(load(write(cluster={"extensions": [{"name": "other"}, extension]}, user={"exec": PLUGIN})))
    assert access.plugin_config == config


def test_a_cluster_with_an_exec_extension_can_have_a_name_that_looks_like_a_number(write: Write) -> None:
    extension = {"name": "client.authentication.k8s.io/exec", "extension": {"port": 443}}
    file = write(cluster={"extensions": [extension]})
    file.write_text(file.read_text().replace(": c\n", ": 1.10\n"))
    assert access_of(load(file)).plugin_config == {"port": 443}


@pytest.mark.parametrize(
    ("cluster", "user", "words"),
    [
        ({"server": ""}, {}, "is not a valid API server URL"),
        ({"server": "ftp://a"}, {}, "is not a valid API server URL"),
        (
            {},
            {"exec": {"apiVersion": V1, "command": "a", "interactiveMode": "Never"}, "auth-provider": oidc(expires=1)},
            "authProvider cannot be provided in combination with an exec plugin",
        ),
        ({"certificate-authority": "no.crt"}, {}, r"unable to read certificate-authority no.crt \(No such file"),
        ({"certificate-authority-data": "%"}, {}, "certificate-authority-data is not base64"),
        ({"certificate-authority-data": "Q0E=", "insecure-skip-tls-verify": True}, {}, "with the insecure flag is not"),
        ({"proxy-url": "socks5://a"}, {}, "proxy-url 'socks5://a' must begin with http:// or https://"),
        ({}, {"token": "a", "username": "b"}, r"more than one authentication method found; found \[token basicAuth\]"),
        ({}, {"client-certificate-data": "Q0E="}, "a client certificate and its key must both be given"),
        (
            {},
            {"auth-provider": {"name": "gcp"}},
            "gcp auth-provider was removed in Kubernetes 1.26; use an exec plugin",
        ),
        ({}, {"auth-provider": {"name": "mine"}}, 'no auth-provider found for name "mine"'),
        ({}, {"auth-provider": {"name": "oidc"}}, "no valid id-token, and cannot refresh without refresh-token"),
        ({}, {"auth-provider": oidc(expires=1, **{"refresh-token": "r"})}, "id-token of oidc has expired; any kubectl"),
        ({}, {"as-groups": ["a"]}, "without impersonating a user"),
        ({}, {"exec": {"apiVersion": "v1", "command": "a"}}, "exec.apiVersion 'v1' must be client.authentication"),
        ({}, {"exec": {"apiVersion": V1, "command": "a"}}, "exec.interactiveMode must be Never, IfAvailable, Always"),
        ({}, {"exec": {"apiVersion": V1}}, "exec.command must be given"),
        ({"server": "https://a:PORT"}, {}, "is not a valid API server URL"),
        ({"server": "https://[::1"}, {}, "is not a valid API server URL"),
        ({"proxy-url": "http://[proxy"}, {}, "proxy-url .* must begin with http:// or https://, followed by a host"),
        ({"certificate-authority-data": "LS0t…"}, {}, "certificate-authority-data is not base64"),
        ({}, {"as": "jane", "as-groups": "admins"}, "as-groups must be a list"),
        ({}, {"as": "jane", "as-user-extra": {"scopes": "view"}}, "scopes must be a list"),
        ({}, {"exec": {**PLUGIN, "args": "get-token"}}, "args must be a list"),
        ({}, {"exec": [1]}, "exec must be a mapping"),
    ],
)
def test_contradictory_settings_are_refused(
    cluster: dict[str, Any], user: dict[str, Any], words: str, write: Write
) -> None:
    with pytest.raises(KubeconfigError, match=words):
        access_of(load(write(cluster=cluster, user=user)))


@pytest.mark.parametrize("missing", ["cluster", "user"])
def test_a_context_that_refers_to_a_missing_entry_is_refused(missing: str, write: Write) -> None:
    with pytest.raises(KubeconfigError, match=rf'^context "main" names the {missing} "gone", which .* does not have$'):
        access_of(load(write(context={missing: "gone"})))


def test_base64_data_can_have_line_breaks(write: Write) -> None:
    assert access_of(load(write(cluster={"certificate-authority-data": "Q0\nE=\n"}))).authority == b"CA"


def test_yes_is_a_boolean(write: Write) -> None:
    file = write(cluster={"insecure-skip-tls-verify": True})
    file.write_text(file.read_text().replace("true", "yes"))
    assert access_of(load(file)).insecure


def test_a_null_auth_provider_is_ignored(write: Write) -> None:
    assert access_of(load(write(user={"auth-provider": None, "exec": PLUGIN}))).exec is not None


def test_a_key_without_a_certificate_is_ignored(write: Write) -> None:
    assert access_of(load(write(user={"token": "t", "client-key": "gone.key"}))).token == "t"


@pytest.mark.parametrize(
    ("content", "words"), [(b"\n", "is empty"), ("abc".encode("utf-16"), "invalid header"), (b"a\nb", "invalid header")]
)
async def test_an_unusable_token_file_is_reported(content: bytes, words: str, write: Write, tmp_path: Path) -> None:
    (tmp_path / "token").write_bytes(content)
    with pytest.raises(KubeconfigError, match=words):
        await Credentials(access_of(load(write(user={"tokenFile": "token"})))).headers()
