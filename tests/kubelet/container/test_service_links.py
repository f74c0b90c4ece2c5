"""The environment variables that a container gets for Services."""

from kubesim.kubelet.container.service_links import service_links, variables

DB = {
    "metadata": {"name": "my-db", "creationTimestamp": "2024-01-13T09:00:05Z"},
    "spec": {"clusterIP": "10.96.0.20", "ports": [{"name": "pg", "port": 5432, "protocol": "TCP"}]},
}


def test_a_service_adds_seven_variables_and_one_for_each_named_port() -> None:
    assert variables(DB) == {
        "MY_DB_SERVICE_HOST": "10.96.0.20",
        "MY_DB_SERVICE_PORT": "5432",
        "MY_DB_SERVICE_PORT_PG": "5432",
        "MY_DB_PORT": "tcp://10.96.0.20:5432",
        "MY_DB_PORT_5432_TCP": "tcp://10.96.0.20:5432",
        "MY_DB_PORT_5432_TCP_PROTO": "tcp",
        "MY_DB_PORT_5432_TCP_PORT": "5432",
        "MY_DB_PORT_5432_TCP_ADDR": "10.96.0.20",
    }


def test_a_service_created_after_the_container_started_has_no_variables() -> None:
    assert "MY_DB_SERVICE_HOST" not in service_links([DB], "2024-01-13T09:00:04Z")
    assert "MY_DB_SERVICE_HOST" in service_links([DB], "2024-01-13T09:00:05Z")
    assert service_links([], "2024-01-13T09:00:04Z")["KUBERNETES_PORT_443_TCP_ADDR"] == "10.96.0.1"


def test_a_headless_service_has_no_variables() -> None:
    assert variables({"metadata": {"name": "a"}, "spec": {"clusterIP": "None", "ports": [{"port": 80}]}}) == {}
