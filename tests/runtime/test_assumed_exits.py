"""The doubt about a user's code that kubesim has not run, and whose exit code 0 it has assumed."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.containers import prediction
from kubesim.containers.python import command as python_command
from kubesim.sim.doubts import Doubt

SCRIPTS = {
    "fail.js": "process.exit(1)",
    "fail.py": "import argparse\nraise SystemExit(3)",
    "fail.rb": "#!/usr/bin/env ruby\nexit 1",
    "fail.sh": "perl -e die",
    "fail.tcl": "#!/usr/bin/env tclsh\nexit 1",
    "schema": "SELEKT",
    "fine.py": "print(1)",
    "settings.json": "{}",
}


def sh(image: str, script: str) -> Object:
    return {"image": image, "command": ["sh", "-c", script]}


def runs(image: str, *command: str) -> Object:
    return {"image": image, "command": list(command)}


SUPPLIED = {
    "node": runs("node:22", "node", "-e", "process.exit(1)"),
    "node-timer": runs("node:22", "node", "--eval", "setTimeout(() => process.exit(1), 10)"),
    "node-file": runs("node:22", "node", "/scripts/fail.js"),
    "node-file-after-option": runs("node:22", "node", "-r", "dotenv/config", "/scripts/fail.js"),
    "node-heredoc": sh("node:22", "node <<EOF\nprocess.exit(1)\nEOF"),
    "node-written-file": sh("node:22", "echo 'process.exit(1)' > /tmp/job; node /tmp/job"),
    "perl": runs("perl:5.40", "perl", "-e", "die 'no'"),
    "perl-beside-pi": runs("perl:5.40", "perl", "-Mbignum=bpi", "-wle", "print bpi(20); die"),
    "perl-in-mounted-script": runs("perl:5.40", "sh", "/scripts/fail.sh"),
    "ruby-pipe": sh("ruby:3.4", "echo 'exit 1' | ruby"),
    "ruby-shebang": runs("ruby:3.4", "/scripts/fail.rb"),
    "other-shebang": runs("acme/tool:1", "/scripts/fail.tcl"),
    "php": runs("php:8.4", "php", "-r", "exit(1);"),
    "python-module": runs("python:3.13", "python", "-c", "import argparse\nraise SystemExit(3)"),
    "python-feature": runs("python:3.13", "python", "-c", "class E(Exception): pass\nraise E('no')"),
    "python-file": runs("python:3.13", "python", "/scripts/fail.py"),
    "python-option": runs("python:3.13", "python", "-W", "ignore", "/scripts/fine.py"),
    "python-heredoc": sh("python:3.13", "python - argument <<EOF\nraise SystemExit(1)\nEOF"),
    "python-package": sh("python:3.13", "pip install requests && python -c 'import requests; requests.get(1)'"),
    "python-version": runs("acme/tool:1", "python3.12", "-c", "raise SystemExit(1)"),
    "arguments": {"image": "acme/tool:1", "args": ["python", "-c", "raise SystemExit(1)"]},
    "arguments-file": {"image": "acme/tool:1", "args": ["node", "/scripts/fail.js"]},
    "arguments-script": {"image": "acme/tool:1", "args": ["/scripts/fail.py"]},
    "live": sh("node:22", "curl -s localhost:1; node -e 'process.exit(1)'"),
    "awk": runs("busybox:1.37", "awk", 'BEGIN { "false" | getline; exit 1 }'),
    "built-in": sh("busybox:1.37", "while getopts a option; do exit 1; done"),
    "built-in-with-errexit": runs("bash:5.2", "bash", "-ec", "pushd /tmp; echo done"),
    "syntax": runs("bash:5.2", "bash", "-c", "echo a | tee >(cat); echo ${HOME@Q}"),
    "after-unknown-source": sh("acme/tool:1", ". /app/env.sh; exit 1"),
    "name-with-digit": runs("grafana/k6", "k6", "run", "/scripts/fail.js"),
    "directory": sh("python:3.13", "pip install pytest && pytest /scripts"),
    "wrapped-shell": runs("acme/tool:1", "./wait-for-it.sh", "db:5432", "--", "sh", "-c", "exit 1"),
    "psql-switches": sh("postgres:17", "psql -h db -1 -tAc SELEKT"),
    "psql-file": sh("postgres:17", "psql -h db -1 -f /scripts/schema"),
    "psql-long-file": sh("postgres:17", "psql -h db -1 --file=/scripts/schema"),
    "mysql-switches": sh("mysql:8.4", "mysql -h db --comments -Nse SELEKT"),
}
NOT_SUPPLIED = {
    "pi": runs("perl:5.34.0", "perl", "-Mbignum=bpi", "-wle", "print bpi(2000)"),
    "simulated-node": runs("node:22", "node", "-e", "console.log('hello')"),
    "simulated-python": runs("python:3.13", "python", "/scripts/fine.py"),
    "program": runs("acme/tool:1", "migrate", "up", "-e", "/scripts/settings.json"),
    "configuration": runs("acme/tool:1", "migrate", "--config=/scripts/settings.json", "/app/seed.py"),
    "wrapped-program": runs("acme/tool:1", "./wait-for-it.sh", "db:5432", "--", "python", "manage.py", "migrate"),
    "copied-script": runs("acme/tool:1", "aws", "s3", "cp", "/scripts/fail.js", "s3://backups"),
    "name-of-interpreter": runs("acme/tool:1", "patcher", "node", "n1", "-p", "{}"),
    "host-name": sh("mysql:8.4", "mysqldump -h mysql -uroot -psecret shop"),
    "option-on-script": sh("busybox:1.37", "sort -c /scripts/fail.sh"),
    "arguments": {"image": "acme/tool:1", "args": ["python", "manage.py", "migrate"]},
    "file": runs("acme/tool:1", "python", "manage.py", "migrate"),
    "file-with-options": runs("acme/tool:1", "node", "seed.js", "-e", "test", "/scripts/settings.json"),
    "file-with-input": sh("acme/tool:1", "echo yes | ruby bin/rails db:migrate -e test"),
    "module": runs("acme/tool:1", "python", "-m", "alembic", "-c", "/scripts/settings.json", "upgrade"),
    "script": runs("acme/tool:1", "sh", "/app/migrate.sh"),
    "called": sh("acme/tool:1", "./prepare && migrate up; echo done"),
    "setting": sh("busybox:1.37", "ulimit -n 4096; umask 077"),
    "option": sh("busybox:1.37", "echo a | sort -c"),
    "not-reached": sh("node:22", "true || node -e 'process.exit(1)'"),
    "pip": sh("python:3.13", "pip install --user awscli && export PATH=$HOME/.local/bin:$PATH && aws --version"),
    "venv": sh("python:3.13", "python -m venv /tmp/v && /tmp/v/bin/pip install requests"),
}


def template(container: Object, behaviour: Object | None = None, **pod: Any) -> Object:
    mounts = [{"name": "scripts", "mountPath": "/scripts"}]
    volumes = [{"name": "scripts", "configMap": {"name": "scripts", "defaultMode": 0o755}}]
    annotations = {"kubesim.dev/behavior": json.dumps(behaviour)} if behaviour else {}
    spec = {"containers": [{"name": "main", "volumeMounts": mounts, **container}], "volumes": volumes, **pod}
    return {"metadata": {"annotations": annotations}, "spec": spec}


async def create_scripts(cluster: SimCluster) -> None:
    await cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "scripts"}, "data": SCRIPTS})


async def run_jobs(cluster: SimCluster, containers: dict[str, Object], behaviour: Object | None = None) -> None:
    await create_scripts(cluster)
    for name, container in containers.items():
        spec = {"backoffLimit": 0, "template": template(container, behaviour, restartPolicy="Never")}
        await cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": spec})
    await cluster.run_for(300)


async def run_pod(cluster: SimCluster, container: Object, behaviour: Object | None = None, **pod: Any) -> None:
    await create_scripts(cluster)
    made = template(container, behaviour, **pod)
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", **made, "metadata": {**made["metadata"], "name": "web"}})
    await cluster.run_for(90)


def workload_of(doubt: Doubt) -> str:
    return doubt.reason.partition(" default/")[2].partition(",")[0]


def take_doubts(cluster: SimCluster) -> list[Doubt]:
    doubts = list(cluster.sim.trace.doubts)
    cluster.sim.trace.doubts.clear()
    return doubts


async def test_a_job_whose_code_is_not_run_succeeds_with_a_doubt(cluster: SimCluster):
    await run_jobs(cluster, SUPPLIED)

    assert set(map(workload_of, take_doubts(cluster))) == set(SUPPLIED)
    assert cluster.count("jobs", succeeded=1) == len(SUPPLIED)


async def test_code_that_is_run_and_the_programs_of_an_image_are_no_doubt(cluster: SimCluster):
    await run_jobs(cluster, NOT_SUPPLIED)

    assert take_doubts(cluster) == []
    assert cluster.count("jobs", succeeded=1) == len(NOT_SUPPLIED)


async def test_a_doubt_names_the_workload_the_reason_and_the_remedy(cluster: SimCluster):
    await run_jobs(cluster, {"report": SUPPLIED["python-module"]})

    (pod,) = cluster.pods()
    (doubt,) = cluster.sim.trace.doubts.of_pod(pod.uid)
    assert take_doubts(cluster) == [doubt]
    assert str(doubt) == (
        "kubesim did not run the code in container main of Job default/report, and assumed exit code 0 (it needs the "
        "module argparse); describe the container with a behavior, such as the Pod annotation kubesim.dev/behavior: "
        """'{"main": {"runsFor": "1s", "exitCode": 0}}'"""
    )


async def test_the_behavior_of_the_remedy_ends_the_doubt(cluster: SimCluster):
    await run_jobs(cluster, SUPPLIED, {"runsFor": "1s", "exitCode": 0})

    assert take_doubts(cluster) == []
    assert cluster.count("jobs", succeeded=1) == len(SUPPLIED)


async def test_a_container_that_fails_has_no_doubt(cluster: SimCluster):
    await run_jobs(cluster, {"fails": sh("node:22", "node -e 'process.exit(0)'; exit 3")})

    assert take_doubts(cluster) == []
    assert cluster.count("jobs", failed=1) == 1


async def test_a_container_that_runs_until_it_is_stopped_has_no_doubt(cluster: SimCluster):
    await run_pod(cluster, sh("node:22", "trap 'exit 0' TERM; node /scripts/fail.js; while true; do sleep 1; done"))
    assert cluster.count("pods", ready=True) == 1
    await cluster.kubectl.run("delete pod web")

    assert take_doubts(cluster) == []


async def test_a_server_script_with_unsupported_syntax_keeps_running(cluster: SimCluster):
    await run_pod(cluster, runs("bash:5.2", "bash", "-c", "echo ${HOME@Q}; sleep infinity"))

    assert cluster.count("pods", ready=True) == 1
    assert take_doubts(cluster) == []


async def start_database(cluster: SimCluster) -> None:
    await cluster.kubectl.run("run db --image=postgres:17 --env=POSTGRES_HOST_AUTH_METHOD=trust --port=5432 --expose")
    await cluster.run_for(60)


TIMESTAMPS = "CREATE TABLE logins (id int, at timestamp DEFAULT now()); INSERT INTO logins (id) VALUES (1)"


def psql(statement: str) -> Object:
    return runs("postgres:17", "psql", "-h", "db", "-c", statement)


async def test_only_an_sql_statement_that_is_not_run_is_a_doubt(cluster: SimCluster):
    await start_database(cluster)
    statements = {"run": TIMESTAMPS, "quit": "\\q", "skipped": "CREATE EXTENSION vector"}

    await run_jobs(cluster, {name: psql(sql) for name, sql in statements.items()})

    assert list(map(workload_of, take_doubts(cluster))) == ["skipped"]
    assert cluster.count("jobs", succeeded=1) == 3


async def test_a_doubt_quotes_no_value(cluster: SimCluster):
    await start_database(cluster)
    scripts = {
        "sql": ("postgres:17", "psql -h db -c \"CREATE USER app PASSWORD '$PW'\""),
        "client-option": ("postgres:17", "psql --$PW -c 'SELECT 1'"),
        "built-in": ("bash:5.2", "kill -$PW 1"),
        "shell-option": ("bash:5.2", "bash --$PW -c true"),
        "syntax": ("bash:5.2", 'bash -c "echo \\${$PW@Q}"'),
        "source": ("acme/tool:1", ". /app/$PW"),
        "shebang": ("acme/tool:1", 'echo "#!/bin/$PW" > /tmp/a; chmod +x /tmp/a; /tmp/a'),
        "awk": ("busybox:1.37", 'awk "BEGIN { $PW(1) }"'),
        "python-module": ("acme/tool:1", 'python -c "import $PW"'),
        "python-option": ("python:3.13", "python -X$PW /scripts/fine.py"),
        "python-error": ("python:3.13", "python -c \"raise NotImplementedError('$PW')\""),
    }
    env = [{"name": "PW", "value": "hunter2"}]

    await run_jobs(cluster, {name: {**sh(*script), "env": env} for name, script in scripts.items()})

    doubts = take_doubts(cluster)
    assert {workload_of(doubt) for doubt in doubts} == set(scripts)
    assert [doubt for doubt in doubts if "hunter2" in str(doubt).lower()] == []


async def test_an_unknown_program_adds_no_file_to_a_read_only_volume(cluster: SimCluster):
    scripts = {
        "called": sh("postgres:17", "pg_dump shop; /scripts/typo.sh"),
        "read": sh("postgres:17", "pg_dump shop; sh /scripts/typo.sh"),
        "after-pip": sh("python:3.13", "pip install requests && /scripts/typo.py"),
    }

    await run_jobs(cluster, scripts)

    assert cluster.count("jobs", failed=1) == len(scripts)


async def test_an_init_container_of_a_pod_without_a_controller_has_a_doubt(cluster: SimCluster):
    await run_pod(cluster, {"image": "nginx:1.27"}, initContainers=[{"name": "setup", **SUPPLIED["perl"]}])

    assert [(workload_of(doubt), doubt.container) for doubt in take_doubts(cluster)] == [("web", "setup")]


CHECK = {"exec": {"command": ["node", "-e", "process.exit(1)"]}}


@pytest.mark.parametrize("handler", [{"readinessProbe": CHECK}, {"lifecycle": {"postStart": CHECK}}])
@pytest.mark.parametrize(("behaviour", "count"), [(None, 1), ({"readyAfter": "1s"}, 0)])
async def test_a_probe_or_hook_has_a_doubt_unless_there_is_a_behavior(
    cluster: SimCluster, handler: Object, behaviour: Object | None, count: int
):
    await run_pod(cluster, {"image": "acme/web:1", **handler}, behaviour)

    assert ["a probe or hook in container main" in doubt.reason for doubt in take_doubts(cluster)] == [True] * count
    assert cluster.count("pods", ready=True) == 1


SERVER = {"name": "server", "image": "nginx:1.27", "readinessProbe": {"httpGet": {"port": 80}}}
NODE = {"name": "code", **SUPPLIED["node"]}
APP = {"name": "code", "image": "acme/web:1"}
MIGRATION = {"name": "migrate", **runs("acme/web:1", "migrate")}


@pytest.mark.parametrize(
    ("kind", "pod"),
    [
        ("Job", {"initContainers": [{**SERVER, "restartPolicy": "Always"}], "containers": [NODE]}),
        ("Job", {"containers": [{**APP, "command": ["sleep", "5"], "lifecycle": {"postStart": CHECK}}]}),
        ("Deployment", {"initContainers": [NODE], "containers": [SERVER]}),
        ("Deployment", {"initContainers": [MIGRATION], "containers": [{**APP, "readinessProbe": CHECK}]}),
        ("Deployment", {"initContainers": [MIGRATION], "containers": [{**APP, "lifecycle": {"postStart": CHECK}}]}),
    ],
    ids=["job", "hook-in-job", "init-container", "probe", "hook"],
)
async def test_the_printed_remedy_works_verbatim(cluster: SimCluster, kind: str, pod: Object):
    async def run(name: str, annotations: Object) -> None:
        labels = {"app": name}
        made = {"metadata": {"labels": labels, "annotations": annotations}, "spec": pod}
        if kind == "Job":
            version, spec = "batch/v1", {"template": {**made, "spec": {**pod, "restartPolicy": "Never"}}}
        else:
            version, spec = "apps/v1", {"template": made, "selector": {"matchLabels": labels}}
        await cluster.apply({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
        await cluster.run_for(90)

    await run("before", {})
    await cluster.kubectl.run(f"delete {kind} before --cascade=foreground")
    (doubt,) = take_doubts(cluster)
    key, _, value = doubt.remedy.partition("annotation ")[2].partition(": ")
    await run("after", {key: value.strip("'")})

    assert take_doubts(cluster) == []
    assert cluster.count("jobs", succeeded=1) + cluster.count("deployments", ready=True) == 1


async def test_kubectl_exec_assumes_no_exit_code_for_supplied_code(cluster: SimCluster):
    await run_pod(cluster, runs("ruby:3.4", "sleep", "infinity"))

    ended = await cluster.client.execute("web", ["ruby", "-e", "exit 0"])

    assert (ended.code, ended.stderr) == (2, "kubesim: ruby: this Ruby program is not simulated.\n")
    assert take_doubts(cluster) == []


@pytest.fixture
def fresh_predictions() -> Iterator[None]:
    prediction._predict.cache_clear()
    yield
    prediction._predict.cache_clear()


@pytest.mark.usefixtures("fresh_predictions")
@pytest.mark.parametrize(
    ("name", "value", "remedy"), [("has_interpreter", bool, "pydantic-monty"), ("IS_IN_BROWSER", True, "installed")]
)
async def test_without_an_interpreter_any_python_program_is_a_doubt(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch, name: str, value: object, remedy: str
):
    monkeypatch.setattr(python_command, name, value)

    await run_jobs(cluster, {"exits": runs("python:3.13", "python", "-c", "import sys; sys.exit(1)")})

    (doubt,) = take_doubts(cluster)
    assert remedy in doubt.remedy
    assert cluster.count("jobs", succeeded=1) == 1


async def test_the_jobs_of_a_cron_job_share_one_doubt(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create cronjob backup --image=node:22 --schedule='* * * * *' -- node -e 1")
    await cluster.run_for(200)
    await cluster.kubectl.run("delete cronjob backup")
    assert list(map(workload_of, take_doubts(cluster))) == ["backup-*"]
