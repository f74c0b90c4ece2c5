"""What each part of a Compose file becomes."""

import shlex

import pytest

from kubesim.importing.compose import ComposeError, convert


def web(**fields):
    """A project with one service, as text; JSON is YAML, too."""
    import json

    shared = {name: fields.pop(name) for name in ("secrets_", "configs_", "volumes_") if name in fields}
    return json.dumps(
        {"services": {"web": {"image": "nginx", **fields}}, **{name[:-1]: value for name, value in shared.items()}}
    )


def pod(objects, name="Deployment/web"):
    return objects[name]["spec"]["template"]["spec"]


def container(objects, name="Deployment/web"):
    return pod(objects, name)["containers"][0]


def test_passwords_go_into_a_secret(converted):
    objects, _ = converted(
        web(environment={"DB_PASSWORD": "x", "URL": "amqp://me:y@mq", "KEY_FILE": "/k", "A": "$$$$1"})
    )
    assert objects["Secret/web"]["stringData"] == {"DB_PASSWORD": "x", "URL": "amqp://me:y@mq"}
    assert container(objects)["env"] == [
        {"name": "DB_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "web", "key": "DB_PASSWORD"}}},
        {"name": "URL", "valueFrom": {"secretKeyRef": {"name": "web", "key": "URL"}}},
        {"name": "KEY_FILE", "value": "/k"},
        {"name": "A", "value": "$$$$1"},  # A kubelet takes two dollar signs for one.
    ]


def test_an_env_file_becomes_a_config_map_and_a_secret(converted, tmp_path):
    """`env` overrides `envFrom`, as `environment` overrides `env_file` in Compose."""
    (tmp_path / "web.env").write_text("COLOUR=blue\nAPI_TOKEN=x\n")
    objects, _ = converted(web(env_file="web.env"))
    assert objects["ConfigMap/web-env"]["data"] == {"COLOUR": "blue"}
    assert objects["Secret/web-env"]["stringData"] == {"API_TOKEN": "x"}
    assert container(objects)["envFrom"] == [{"configMapRef": {"name": "web-env"}}, {"secretRef": {"name": "web-env"}}]


def test_a_service_uses_the_container_port_and_not_the_published_port(converted):
    """Other services use the container port. The published port is only for the user's machine."""
    objects, _ = converted(web(ports=["8080:80", "53:53/udp"]))
    assert objects["Service/web"]["spec"] == {
        "selector": {"app": "web"},
        "ports": [{"name": "tcp-80", "port": 80}, {"name": "udp-53", "port": 53, "protocol": "UDP"}],
        "type": "NodePort",
    }


def test_a_missing_port_defaults_to_the_port_of_the_image(converted, tmp_path):
    """Compose lets services reach every port, but a Service has to list its ports."""
    (tmp_path / "Dockerfile").write_text("FROM python:3.12\nEXPOSE 8000/tcp\n")
    objects, notes = converted(
        "services: {db: {image: 'postgres:16'}, api: {build: .}, other: {image: 'example.com/other'}}"
    )
    assert objects["Service/db"]["spec"]["ports"] == [{"port": 5432}]
    assert objects["Service/api"]["spec"]["ports"] == [{"port": 8000}]
    assert objects["Service/other"]["spec"]["clusterIP"] == "None"
    assert "no port is known" in notes["other"][0]


def test_the_source_of_a_mount_determines_the_volume_type(converted, tmp_path):
    """Nodes do not have the user's directories, so files go into a ConfigMap and data into a PVC."""
    (tmp_path / "nginx.conf").write_text("events {}")
    (tmp_path / "app").mkdir()
    text = web(
        build="app",
        volumes=[
            "data:/data",
            "./nginx.conf:/etc/nginx/nginx.conf:ro",
            "./app:/code",
            "/code/node_modules",
            "./new:/new",
        ],
        tmpfs="/tmp",
        volumes_={"data": None},
    )
    objects, notes = converted(text)
    assert objects["ConfigMap/web-nginx-conf"]["data"] == {"nginx.conf": "events {}"}
    assert {mount["mountPath"]: mount["name"] for mount in container(objects)["volumeMounts"]} == {
        "/data": "data",
        "/etc/nginx/nginx.conf": "web-nginx-conf",
        "/new": "web-new",
        "/tmp": "tmp",
    }
    assert {name for name in objects if name.startswith("Persistent")} == {
        "PersistentVolumeClaim/data",
        "PersistentVolumeClaim/web-new",
    }
    assert objects["Deployment/web"]["spec"]["strategy"] == {"type": "Recreate"}
    assert "/code: app/ is not mounted; the code is expected to be in the image" in notes["web"]


def test_a_secret_is_mounted_at_the_same_path_as_in_compose(converted, tmp_path):
    (tmp_path / "pw.txt").write_text("secret")
    objects, _ = converted(web(secrets=["db_pw"], secrets_={"db_pw": {"file": "pw.txt"}}))
    assert objects["Secret/db-pw"]["stringData"] == {"db_pw": "secret"}
    assert container(objects)["volumeMounts"] == [
        {"name": "db-pw", "mountPath": "/run/secrets/db_pw", "subPath": "db_pw", "readOnly": True}
    ]


@pytest.mark.parametrize(
    ("test", "action"),
    [
        ("curl -f http://localhost:8080/health || exit 1", {"httpGet": {"path": "/health", "port": 8080}}),
        (["CMD", "wget", "-q", "--spider", "localhost"], {"httpGet": {"path": "/", "port": 80}}),
        (["CMD", "pg_isready"], {"exec": {"command": ["pg_isready"]}, "timeoutSeconds": 30}),
        ("a | b", {"exec": {"command": ["sh", "-c", "a | b"]}, "timeoutSeconds": 30}),
    ],
)  # fmt: skip
def test_a_health_check_becomes_a_readiness_probe(converted, test, action):
    """Docker does not restart unhealthy containers, so a liveness probe would change the behavior."""
    objects, _ = converted(web(healthcheck={"test": test, "retries": 5}))
    assert container(objects)["readinessProbe"] == {**action, "failureThreshold": 5}


@pytest.mark.parametrize("host", ["web", "my_box", "front", "shop.local"])
def test_a_health_check_of_the_own_name_calls_localhost(converted, host):
    names = {"container_name": "my_box", "hostname": "front", "networks": {"default": {"aliases": ["shop.local"]}}}
    objects, notes = converted(web(healthcheck={"test": ["CMD", "curl", "-f", f"http://{host}:8888/web"]}, **names))
    assert container(objects)["readinessProbe"] == {"httpGet": {"path": "/web", "port": 8888}}
    assert "the health check now calls localhost" in str(notes["web"])


@pytest.mark.parametrize(
    "command",
    [
        "pg_isready -h HOST -U web -d web",
        "web --host=HOST --user web",
        "mysqladmin ping -hHOST -u web",
        "psql postgres://web:web@HOST/web",
        "psql 'host=HOST user=web'",
        "nc -z HOST 80 && grep web /tmp/web",
        "curl -u web:1234 -H 'Host: web' HOST/web | grep web",
        "curl https://HOST http://web-api http://web.example.com http://other/web",
        "curl -fsu web:123456 HOST:9200",
        "cqlsh -u web -p web -e 'describe keyspaces'",
        "cqlsh HOST --username web --password web",
        "kafka-topics --bootstrap-server HOST:9092",
        "echo > /dev/tcp/HOST/80",
        "rabbitmq-diagnostics -n rabbit@web ping",
    ],
)
def test_a_health_check_keeps_the_own_name_where_it_is_no_host(converted, command):
    given, expected = (command.replace("HOST", host) for host in ("web", "localhost"))
    objects, _ = converted(web(healthcheck={"test": given}))
    assert container(objects)["readinessProbe"]["exec"]["command"] == ["sh", "-c", expected]
    objects, _ = converted(web(healthcheck={"test": ["CMD", *shlex.split(given)]}))
    assert container(objects)["readinessProbe"]["exec"]["command"] == shlex.split(expected)


def test_service_dependencies_become_init_containers(converted):
    objects, notes = converted("""
services:
  web:
    image: nginx
    depends_on:
      migrate: {condition: service_completed_successfully}
  migrate:
    image: example.com/app
    command: migrate
    depends_on:
      db: {condition: service_healthy}
  db: {image: postgres}
""")
    first, second = pod(objects)["initContainers"]
    assert first["command"] == ["sh", "-c", "until nc -z -w 2 db 5432; do sleep 1; done"]
    assert second == {"name": "migrate", "image": "example.com/app", "args": ["migrate"]}
    assert "Deployment/migrate" not in objects
    assert notes["migrate"] == ["it runs as an init container in each Pod that depends on it"]


def test_a_pre_start_hook_is_an_init_container_with_the_volumes_of_its_service(converted):
    hook = {"image": "alpine", "command": "touch /data/ready"}
    objects, _ = converted(
        web(pre_start=[hook], volumes=["files:/data"], volumes_={"files": None}, stop_grace_period="0s")
    )
    assert pod(objects)["terminationGracePeriodSeconds"] == 0
    assert pod(objects)["initContainers"] == [
        {
            "name": "pre-start-1",
            "image": "alpine",
            "command": ["touch", "/data/ready"],
            "volumeMounts": [{"name": "files", "mountPath": "/data"}],
        }
    ]


def test_a_one_off_task_becomes_a_job(converted):
    objects, _ = converted("services: {a: {image: x, restart: 'no'}, b: {image: x, restart: 'on-failure:3'}}")
    assert (objects["Job/a"]["spec"]["backoffLimit"], pod(objects, "Job/a")["restartPolicy"]) == (0, "Never")
    assert (objects["Job/b"]["spec"]["backoffLimit"], pod(objects, "Job/b")["restartPolicy"]) == (3, "OnFailure")


def test_deploy_sets_replicas_strategy_resources_and_placement(converted):
    deploy = {
        "replicas": 3,
        "resources": {"limits": {"cpus": "0.5", "memory": "50M"}, "reservations": {"memory": "20m"}},
        "placement": {"constraints": ["node.labels.disk == ssd", "node.role != manager", "engine.labels.x == y"]},
        "update_config": {"order": "start-first"},
    }
    objects, notes = converted(web(deploy=deploy))
    spec = objects["Deployment/web"]["spec"]
    assert spec["replicas"] == 3
    assert spec["strategy"]["rollingUpdate"] == {"maxSurge": 1, "maxUnavailable": 0}
    assert container(objects)["resources"] == {
        "limits": {"cpu": "500m", "memory": "50Mi"},
        "requests": {"memory": "20Mi"},
    }
    assert pod(objects)["nodeSelector"] == {"disk": "ssd"}
    assert "DoesNotExist" in str(pod(objects)["affinity"])
    assert notes["web"] == ['the constraint "engine.labels.x == y" is lost']


def test_isolated_networks_become_network_policies(converted):
    together = "services: {a: {image: x}, b: {image: x}}"
    assert not [name for name in converted(together)[0] if name.startswith("NetworkPolicy")]
    objects, _ = converted("""
services:
  proxy: {image: nginx, networks: [front], ports: ["80:80"]}
  api: {image: x, networks: [front, back]}
  db: {image: postgres, networks: [back]}
networks: {front: , back: }
""")
    assert {name for name in objects if name.startswith("NetworkPolicy")} == {
        "NetworkPolicy/network-front",
        "NetworkPolicy/network-back",
        "NetworkPolicy/proxy-published",
    }
    assert objects["Deployment/api"]["spec"]["template"]["metadata"]["labels"] == {
        "app": "api",
        "network/front": "true",
        "network/back": "true",
    }


def test_an_invalid_service_name_is_also_replaced_in_host_references(converted):
    """A Service name is a DNS label, so it cannot contain underscores."""
    objects, notes = converted(
        "services: {web: {image: x, environment: {DB_HOST: my_db, DB: my_db, U: 'redis://my_db:1'}}, my_db: {image: x}}"
    )
    assert [each["value"] for each in container(objects)["env"]] == ["my-db", "my_db", "redis://my-db:1"]
    assert 'DB_HOST: the host "my_db" is now called "my-db"' in notes["web"]


def test_settings_lost_in_the_conversion_are_reported(converted):
    _, notes = converted(web(ulimits={"nofile": 1}, network_mode="service:x", user="app", stop_signal="SIGINT"))
    assert notes["web"] == [
        "stop_signal is lost",
        "ulimits is lost: it is a container runtime setting",
        'network_mode "service:x" is lost: every Pod has its own IP address',
        'the user "app" is lost: Kubernetes needs a numeric user ID',
    ]


@pytest.mark.parametrize("rest", [":$$PORT/", "/$$PAGE", ":99999", ":http", ".example.com", "/|cat", "/ -u$$LOGIN"])
def test_a_health_check_that_is_no_plain_request_runs_as_a_command(converted, rest):
    objects, _ = converted(web(healthcheck={"test": f"curl -f http://localhost{rest} || exit 1"}))
    assert "exec" in container(objects)["readinessProbe"]


@pytest.mark.parametrize(("size", "reason"), [(1, "only binary files"), (2**20 + 1, "too large")])
def test_the_note_says_why_a_directory_is_no_config_map(converted, tmp_path, size, reason):
    (tmp_path / "db").mkdir()
    (tmp_path / "db/pages").write_bytes(b"\xff" * size)
    objects, notes = converted(web(volumes=["./db:/db"]))
    assert "PersistentVolumeClaim/web-db" in objects
    assert reason in notes["web"][0]


@pytest.mark.parametrize(
    ("file", "target", "is_claim"),
    [
        ("2025/a.txt", "/data", True),
        ("2025/a.txt", "/var/lib/grafana/", True),
        ("2025/a.txt", "/var/log/shop/web", True),
        ("2025/a.txt", "/app/user_uploads", True),
        ("2025/a.txt", "/data:ro", False),
        ("2025/a.txt", "/var/lib/grafana/dashboards", False),
        ("2025/a.txt", "/srv/blog", False),
        ("a.txt", "/data", False),
    ],
)
def test_a_data_directory_stays_writable(converted, tmp_path, file, target, is_claim):
    (tmp_path / "files" / file).parent.mkdir(parents=True)
    (tmp_path / "files" / file).write_text("a")
    objects, _ = converted(web(volumes=[f"./files:{target}"]))
    assert any(name.startswith("PersistentVolumeClaim/") for name in objects) == is_claim


def test_a_service_that_only_reads_a_data_directory_shares_the_volume_of_the_writer(converted, tmp_path):
    (tmp_path / "photos").mkdir()
    (tmp_path / "photos/a.png").write_bytes(b"\xff")
    objects, _ = converted(
        "services: {web: {image: a, volumes: ['./photos:/p:ro']}, api: {image: b, volumes: ['./photos:/p']}}"
    )
    for name in ("web", "api"):
        [volume] = objects[f"Deployment/{name}"]["spec"]["template"]["spec"]["volumes"]
        assert volume["persistentVolumeClaim"] == {"claimName": "shared-photos"}


@pytest.mark.parametrize(("target", "is_claim"), [("/app/uploads", True), ("/app/src", False)])
def test_a_data_directory_in_the_build_context_is_not_code(converted, tmp_path, target, is_claim):
    (tmp_path / "files").mkdir()
    (tmp_path / "files/a.png").write_bytes(b"\xff")
    objects, _ = converted(web(build=".", volumes=[f"./files:{target}"]))
    assert ("volumes" in pod(objects)) == is_claim


@pytest.mark.parametrize(
    ("fields", "kind"),
    [
        ({"volumes": ["./a:/a/data", "./b:/b/data"]}, "PersistentVolumeClaim"),
        ({"volumes": ["./a:/data", "web_data:/b"], "volumes_": {"web_data": None}}, "PersistentVolumeClaim"),
        ({"environment": ["TOKEN=a"], "secrets": ["web"], "secrets_": {"web": {"environment": "A"}}}, "Secret"),
        ({"configs": ["a.b", "a_b"], "configs_": {"a.b": {"content": "1"}, "a_b": {"content": "2"}}}, "ConfigMap"),
    ],
)
def test_different_objects_get_different_names(converted, fields, kind):
    objects, _ = converted(web(**fields))
    assert len([each for each in objects.values() if each["kind"] == kind]) == 2


def test_an_init_container_keeps_its_volumes_hooks_and_secret(load):
    project = load("""
services:
  web: &web
    {image: a, tmpfs: /data, pre_start: [command: a], depends_on: {init: {condition: service_completed_successfully}}}
  api: *web
  init: {image: a, volumes: ["data:/data"], pre_start: [command: b], environment: [TOKEN=a]}
volumes: {data: }
""")
    objects = convert(project).objects
    spec = next(each for each in objects if each["kind"] == "Deployment")["spec"]["template"]["spec"]
    secrets = [each for each in objects if each["kind"] == "Secret"]
    assert (len(spec["volumes"]), len(spec["initContainers"]), len(secrets)) == (2, 3, 1)


def test_generated_names_are_valid(converted, tmp_path):
    (tmp_path / "проект").mkdir()
    (tmp_path / "проект/.env").write_text("A=1")
    (tmp_path / ("a" * 62)).write_text("a")
    objects, _ = converted(web(env_file="проект/.env", volumes=[f"./{'a' * 62}:/a"]))
    assert ("ConfigMap/project-env" in objects, len(pod(objects)["volumes"][0]["name"])) == (True, 63)


def test_a_path_is_mounted_only_once(converted):
    objects, _ = converted(web(shm_size="1g", volumes=["/dev/shm:/dev/shm"]))
    assert len(container(objects)["volumeMounts"]) == 1


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("pg://my_db:x@my_db/my_db", "pg://my_db:x@my-db/my_db"),
        ("auth_db,shop_db", "auth_db,shop_db"),
        ("my_db:1,shop_db:2", "my-db:1,shop-db:2"),
        ("/var/lib/my_db", "/var/lib/my_db"),
        ("Server=my_db;Database=my_db", "Server=my-db;Database=my_db"),
        ("http://shop_db:1,my_db:2", "http://shop-db:1,my-db:2"),
    ],
)
def test_only_the_host_of_an_address_is_renamed(converted, tmp_path, before, after):
    (tmp_path / "a.env").write_text(f"A={before}")
    other = "services: {my_db: {image: a, container_name: shop_db}}"
    for fields in ({"environment": {"A": before}}, {"env_file": "a.env"}):
        assert repr(after) in str(converted(web(**fields), other)[0])


@pytest.mark.parametrize(
    ("command", "kind"),
    [(None, "Deployment"), ("psql", "Job"), ("-N 9", "Deployment"), ("postgres -N 9", "Deployment")],
)
def test_a_server_image_is_a_job_only_with_another_command(converted, command, kind):
    assert f"{kind}/web" in converted(web(image="postgres", restart="on-failure", command=command))[0]


@pytest.mark.parametrize(
    "fields",
    [
        {"platform": "linux/x86_64"},
        {"platform": "amd64"},
        {"deploy": {"placement": {"constraints": ["node.platform.arch == x86_64"]}}},
    ],
)
def test_an_architecture_gets_the_name_that_node_labels_have(converted, fields):
    assert pod(converted(web(**fields))[0])["nodeSelector"]["kubernetes.io/arch"] == "amd64"


def test_a_pod_in_the_host_network_resolves_services(converted):
    assert pod(converted(web(network_mode="host"))[0])["dnsPolicy"] == "ClusterFirstWithHostNet"


def test_settings_that_the_api_server_would_reject_are_omitted(converted):
    objects, _ = converted(web(privileged=True, security_opt=["no-new-privileges"], mem_limit=-1))
    assert (container(objects)["securityContext"], container(objects).get("resources")) == ({"privileged": True}, None)


@pytest.mark.parametrize(("options", "action"), [("-s", "exec"), ("-sf", "httpGet"), ("--fail", "httpGet")])
def test_curl_without_fail_accepts_any_status(converted, options, action):
    objects, _ = converted(web(healthcheck={"test": f"curl {options} localhost"}))
    assert action in container(objects)["readinessProbe"]


def test_an_invalid_port_in_a_dockerfile_is_ignored(converted):
    objects, _ = converted(web(build={"dockerfile_inline": "FROM a\nEXPOSE 0 80 80800"}))
    assert objects["Service/web"]["spec"]["ports"] == [{"port": 80}]


def test_a_port_on_the_loopback_address_stays_closed_to_other_networks(converted):
    other = "services: {b: {image: a, networks: [b]}}\nnetworks: {b: }"
    assert "NetworkPolicy/web-published" not in converted(web(ports=["127.0.0.1:80:80"]), other)[0]


@pytest.mark.parametrize("variable", ["DB=Server=db;Password=x", "MYSQL_PWD=x", "DSN=me:x@tcp(db:3306)/a"])
def test_other_forms_of_passwords_go_into_a_secret(converted, variable):
    assert "Secret/web" in converted(web(environment=[variable]))[0]


def test_a_secret_that_cannot_be_read_is_an_error(load, tmp_path):
    (tmp_path / "a").touch()
    project = load(web(secrets=["a"], secrets_={"a": {"file": "a"}}))
    (tmp_path / "a").unlink()
    with pytest.raises(ComposeError, match="cannot be read"):
        convert(project)


@pytest.mark.parametrize(
    ("text", "note"),
    [
        (web(volumes=["../shared:/a"]), "an empty volume replaces shared, because it is outside the project"),
        (web(volumes=["/library:/a"]), "an empty volume replaces library"),
        (web(volumes=["/:/host:ro"]), "/ is a path on the node"),
        (web(volumes=[".env.local:/a"]), "contains .env.local"),
        (web(secrets=["a"], secrets_={"a": {"environment": "A"}}), "the variable A is not set"),
        ("services: {my_db: {image: a}}", 'the name "my_db" is now "my-db"'),
        ("services: {kubernetes: {image: a}}", 'is now "service-kubernetes"'),
        ("services: {mq: {image: rabbitmq, ports: [15672]}, a: {image: a}}", "cannot reach port 5672"),
        (
            "services: {a: {image: a, depends_on: {b: {condition: service_healthy}}}, b: {image: a, networks: [b]}}\n"
            "networks: {b: }",
            "it shares no network with b",
        ),
    ],
)
def test_a_change_in_behavior_is_reported(converted, tmp_path, text, note):
    (tmp_path / ".env.local").write_text("A=1")
    assert note in str(converted(text)[1])


def test_temporary_directories_with_the_same_name_are_separate(converted):
    assert len(pod(converted(web(tmpfs=["/tmp", "/var/tmp"]))[0])["volumes"]) == 2


@pytest.mark.parametrize(
    ("file", "target", "build", "sources"),
    [
        ("migrations/1.js", "/app/db", ".", []),
        ("todos.json", "/app/data", ".", []),
        (".gitkeep", "/app/static", ".", ["persistentVolumeClaim"]),
        ("app.log", "/app/logs", ".", ["persistentVolumeClaim"]),
        ("access.log", "/var/log/nginx", None, ["persistentVolumeClaim"]),
    ],
)
def test_code_stays_in_the_image_and_output_gets_a_volume(converted, tmp_path, file, target, build, sources):
    (tmp_path / "files" / file).parent.mkdir(parents=True)
    (tmp_path / "files" / file).write_text("a")
    objects, _ = converted(web(build=build, volumes=[f"./files:{target}"]))
    assert [key for volume in pod(objects).get("volumes", ()) for key in volume if key != "name"] == sources


def test_a_built_service_reads_the_data_that_another_service_writes(converted, tmp_path):
    (tmp_path / "files").mkdir()
    writer = "services: {api: {build: ., volumes: ['./files:/uploads']}}"
    objects, _ = converted(web(build=".", volumes=["./files:/in:ro"]), writer)
    assert pod(objects)["volumes"] == pod(objects, "Deployment/api")["volumes"]


@pytest.mark.parametrize("volume", ["/app/node_modules", "modules:/app/node_modules"])
def test_a_volume_does_not_hide_the_dependencies_of_a_built_image(converted, volume):
    assert "volumes" not in pod(converted(web(build=".", volumes=[volume], volumes_={"modules": None}))[0])


def test_an_image_that_another_service_builds_is_not_always_pulled(converted):
    objects, _ = converted(web(image="shop"), "services: {api: {build: ., image: shop}}")
    assert container(objects)["imagePullPolicy"] == "IfNotPresent"


@pytest.mark.parametrize(("image", "policy"), [("shop", "IfNotPresent"), ("team/shop", "Always")])
def test_a_built_image_is_always_pulled_only_if_a_registry_can_have_it(converted, image, policy):
    objects, _ = converted(web(build=".", image=image, pull_policy="always"))
    assert container(objects)["imagePullPolicy"] == policy


def test_a_variable_with_a_colon_gets_a_valid_secret_key(converted):
    objects, _ = converted(web(environment={"Db:Main": "Password=x"}))
    assert objects["Secret/web"]["stringData"] == {"Db.Main": "Password=x"}
    assert container(objects)["env"][0]["valueFrom"]["secretKeyRef"]["key"] == "Db.Main"


def test_a_database_file_that_becomes_read_only_is_reported(converted, tmp_path):
    (tmp_path / "a.db").write_bytes(b"\xff")
    assert "a.db becomes a read-only ConfigMap" in str(converted(web(volumes=["./a.db:/a.db"]))[1])


@pytest.mark.parametrize(
    "volumes",
    [[".:/app", "/app/dist"], ["/app/dist", ".:/app"], [".:/app/", "/app/dist"], ["/app/node_modules/"]],
)
def test_an_anonymous_volume_does_not_hide_the_code_of_a_built_image(converted, volumes):
    assert "volumes" not in pod(converted(web(build=".", volumes=volumes))[0])


def test_a_tmpfs_below_the_code_is_mounted(converted):
    assert "volumes" in pod(converted(web(build=".", volumes=[".:/app", {"type": "tmpfs", "target": "/app/tmp"}]))[0])


def test_a_pre_start_hook_inherits_the_settings_of_its_service(converted):
    hook = {"command": "migrate", "environment": ["B=3", "TOKEN=x"]}
    objects, _ = converted(web(build=".", user="7", working_dir="/a", environment=["A=1", "B=2"], pre_start=[hook]))
    [init] = pod(objects)["initContainers"]
    assert {each["name"]: each.get("value") for each in init["env"]} == {"A": "1", "B": "3", "TOKEN": None}
    for name in ("imagePullPolicy", "workingDir", "securityContext"):
        assert init[name] == container(objects)[name]


@pytest.mark.parametrize(
    ("volume", "automount"), [("/var/run:/var/run:ro", False), ("./a:/run/secrets", False), ("/run:/run", None)]
)
def test_no_token_is_mounted_below_a_read_only_volume(converted, tmp_path, volume, automount):
    (tmp_path / "a").mkdir()
    (tmp_path / "a/db").write_text("x")
    assert pod(converted(web(volumes=[volume]))[0]).get("automountServiceAccountToken") is automount


@pytest.mark.parametrize(("replicas", "strategy"), [(1, "Recreate"), (2, "RollingUpdate")])
def test_stop_first_lets_the_only_pod_release_its_volume(converted, replicas, strategy):
    objects, _ = converted(web(volumes=["./a:/a"], deploy={"replicas": replicas, "update_config": {"delay": "1s"}}))
    assert objects["Deployment/web"]["spec"]["strategy"]["type"] == strategy


def test_a_constraint_ignores_the_case_of_a_role_or_a_hostname(converted):
    objects, _ = converted(web(deploy={"placement": {"constraints": ["node.role==Manager", "node.hostname==PC"]}}))
    assert list(pod(objects)["nodeSelector"].values()) == ["", "pc"]


def test_host_aliases_are_valid_dns_names(converted):
    objects, notes = converted(web(extra_hosts=["NAS.local:10.0.0.1", "my_db:10.0.0.1"]))
    assert pod(objects)["hostAliases"] == [{"ip": "10.0.0.1", "hostnames": ["nas.local"]}]
    assert 'the host "my_db" is lost' in notes["web"][0]


@pytest.mark.parametrize("command", ["curl -f -XPOST", "wget --user=a --password=b"])
def test_a_health_check_keeps_its_method_and_login(converted, command):
    assert "exec" in container(converted(web(healthcheck={"test": f"{command} localhost"}))[0])["readinessProbe"]


def test_a_directory_of_secrets_in_a_config_map_is_reported(converted, tmp_path):
    (tmp_path / "secrets").mkdir()
    (tmp_path / "secrets/db.txt").write_text("x")
    assert "contains db.txt" in str(converted(web(volumes=["./secrets:/a:ro"]))[1])


def test_a_pre_start_hook_may_run_as_another_user(converted):
    objects, _ = converted(web(user="7", pre_start=[{"command": "chown 7 /a", "user": "root"}]))
    assert pod(objects)["initContainers"][0]["securityContext"] == {"runAsUser": 0}


@pytest.mark.parametrize(
    ("command", "kind"),
    [
        ("/usr/local/bin/redis-server", "Deployment"),
        ('sh -c "redis-server --requirepass $$PASSWORD"', "Deployment"),
        ('/bin/bash -ec "mkdir /a && exec redis-server"', "Deployment"),
        ('sh -c "sleep 5; redis-cli -h redis-server ping"', "Job"),
        ('sh -c "mkdir /a; redis-server;"', "Deployment"),
        ('sh -c "redis-server; # the cache"', "Deployment"),
        ("sh -c \"redis-server --requirepass ''a;b''\"", "Deployment"),
        ('sh -c ""', "Job"),
    ],
)
def test_a_server_that_a_shell_starts_is_not_a_job(converted, command, kind):
    objects, _ = converted(f"services: {{a: {{image: redis, restart: on-failure, command: '{command}'}}}}")
    assert f"{kind}/a" in objects
