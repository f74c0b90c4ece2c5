"""What is masked in a command line, and what stays readable."""

import pytest

from kubesim.api.masking import masked_command, masked_object, masked_where

CREATE = "create secret generic db"


@pytest.mark.parametrize(
    ("line", "masked"),
    [
        (f"{CREATE} --from-literal=a=b=c -n 'x'", f"{CREATE} --from-literal=a=REDACTED -n 'x'"),
        (f'{CREATE} --from-literal="a=b \\" c"', f"{CREATE} --from-literal=a=REDACTED"),
        (f"{CREATE} '--from-literal=a=b c'", f"{CREATE} --from-literal=a=REDACTED"),
        (f"{CREATE} --from_literal \\\n  a=b", f"{CREATE} --from_literal \\\n  a=REDACTED"),
        (f"{CREATE} --from-literal a='b c", f"{CREATE} --from-literal a=REDACTED"),
        (f"{CREATE} --from-literal=a=b c=d", f"{CREATE} --from-literal=a=REDACTED c=REDACTED"),
        (f"{CREATE} --docker-password -pw", f"{CREATE} --docker-password REDACTED"),
        (f"{CREATE} --from-literal 'a=create secret'", f"{CREATE} --from-literal a=REDACTED"),
        (
            f"exec a -- sh -c 'kubectl {CREATE} --from-literal=a=b && date'",
            f"exec a -- sh -c 'kubectl {CREATE} --from-literal=a=REDACTED && date'",
        ),
        ("patch Secret db --patch 'stringData: {a: b}'", "patch Secret db --patch REDACTED"),
        ("patch -f db.yaml -p='data: {a: b}'", "patch -f db.yaml -p=REDACTED"),
        ("wait secret/db --for jsonpath={.data.a}=b", "wait secret/db --for REDACTED"),
    ],
)
def test_values_are_masked_in_a_command(line: str, masked: str) -> None:
    assert masked_command(line) == masked


@pytest.mark.parametrize(
    "line",
    [
        f"{CREATE} --from-file key=path -o jsonpath={{.type}}",
        "create secret tls site --cert=a.crt --key a.key",
        "create configmap secrets --from-literal=a=b",
        "patch configmap secret-names -p 'data: {a: b}'",
        """patch secret db -p '{"immutable": true, "metadata": {"labels": {"a": "b"}}}'""",
        "wait secret/db --for=delete",
    ],
)
def test_other_commands_stay_as_they_were_typed(line: str) -> None:
    assert masked_command(line) == line


def test_other_kinds_keep_their_data() -> None:
    config_map = {"kind": "ConfigMap", "data": {"a": "b"}}
    listed = {"kind": "List", "items": [config_map, {"kind": "Secret", "data": {"a": "Yg=="}}]}
    assert masked_object(listed)["items"] == [config_map, {"kind": "Secret", "data": {"a": "REDACTED"}}]
    assert masked_where("configmap/a", {"data.a": "b"}) == {"data.a": "b"}
