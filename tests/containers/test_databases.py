"""Redis, MySQL and PostgreSQL with their clients."""

import os
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st

from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import run_immediately
from kubesim.containers.redis import Redis, decode_resp
from kubesim.containers.shell.files import Files
from kubesim.drafts.credentials import replace_credentials
from kubesim.importing.compose.origins import Origins
from tests.containers.conftest import Pods
from tests.containers.test_first_lessons import mounted

VERBS = "set get mset mget incrby expire ttl rpush lpop lrange hset hget hgetall sadd srem del config info setex role"


async def test_redis_reads_its_configuration_and_keeps_data_for_all_clients(pods: Pods) -> None:
    await pods.make("ConfigMap", "redis", data={"redis.conf": "maxmemory 2mb\nrequirepass s3\n"})
    await pods.run("db", "redis:8", "/c/redis.conf", **mounted("/c", source={"configMap": {"name": "redis"}}))
    await pods.expose("db", 6379)
    await pods.run("copy", "redis:8", "--replicaof", "db", "6379", "--masterauth", "s3")
    assert await pods.sh("db", "redis-cli ping") == "NOAUTH Authentication required.\n"
    assert await pods.sh("db", "redis-cli -a s3 CONFIG GET maxmemory") == "maxmemory\n2097152\n"
    assert (
        await pods.sh("copy", "echo rpush jobs a b | redis-cli -h db -a s3; redis-cli lrange jobs 0 -1") == "2\na\nb\n"
    )
    assert (await pods.sh("copy", "redis-cli set a 1")).startswith("READONLY")
    assert "role:slave" in await pods.sh("copy", "redis-cli info replication")


async def test_a_client_reports_input_that_is_not_simulated(pods: Pods) -> None:
    commands = {
        "redis:8": ["redis-cli --scan", "redis-cli zadd a 1 b", "redis-cli set a b px 5", "redis-cli -n 2 get a"],
        "mysql:8": ["mysqladmin shutdown", "mysql -e 'show replica status'", "mysql -u other -e 'select 1'"],
        "postgres": ["psql -c 'grant all on t to u'", "psql --csv -c 'select 1'", "pg_isready --nope"],
        "mongo": ["mongosh --eval 'db.shipping.find()'", "echo x | bash -c 'mongosh init.js'"],
        "python:3.12": ["pip list", "echo 1 | python"],
    }
    variables = {"MYSQL_ALLOW_EMPTY_PASSWORD": "1", "POSTGRES_PASSWORD": "x"}
    for image, scripts in commands.items():
        name = image.partition(":")[0]
        await pods.run(name, image, *(("sleep", "99") if name == "python" else ()), env=variables, seconds=60)
        for script in scripts:
            assert "kubesim: " in await pods.sh(name, script), script
    assert await pods.sh("postgres", "pg_isready -q -t 5 -U postgres && psql -wXtAc 'select 1'") == "1\n"
    assert await pods.sh("mysql", "mysqladmin ping -h localhost --silent") == "mysqld is alive\n"


async def test_a_redis_replica_reports_a_missing_master(pods: Pods) -> None:
    await pods.run("copy", "redis:8", "--replicaof", "db", "6379")
    assert "master_link_status:down" in await pods.sh("copy", "redis-cli info replication")
    await pods.run("db", "redis:8")
    await pods.expose("db", 6379)
    assert "master_link_status:up" in await pods.sh("copy", "redis-cli info replication")


@given(
    st.lists(
        st.tuples(st.sampled_from(VERBS.split()), st.lists(st.sampled_from(["a", "1", "-1", "ex", "get"]), max_size=4))
    )
)
def test_redis_replies_once_to_every_line(commands: list[tuple[str, list[str]]]) -> None:
    server = Redis(Files(), ContainerEnvironment(), (), lambda: 0)
    for verb, words in commands:
        said = run_immediately(server.answer(" ".join((verb, *words)).encode(), ""))
        assert said
        assert decode_resp(said)[1] == b""


async def test_tables_outlive_their_pod_in_a_volume(pods: Pods) -> None:
    volume, env = mounted("/var/lib/mysql", source={"hostPath": {"path": "/db"}}), {"MYSQL_ROOT_PASSWORD": "pw"}
    volume["pod"]["nodeName"] = "node-1"
    await pods.run("first", "mysql:8.0", env=env, **volume)
    table = "CREATE TABLE shop.t (id INT AUTO_INCREMENT PRIMARY KEY, a VARCHAR(9))"
    assert not await pods.sh(
        "first", f"""mysql -ppw -e "CREATE DATABASE shop; {table}; INSERT INTO shop.t (a) VALUES ('x')" """
    )
    assert "Access denied for user 'root'@'localhost' (using password: YES)" in await pods.sh("first", "mysql -pwrong")
    await pods.cluster.kubectl.run("delete pod first")
    await pods.run("second", "mysql:8.0", env=env, **volume)
    await pods.run("without", "mysql:8.0", env=env)
    assert await pods.sh("second", "mysql -uroot -ppw shop -e 'select * from t'") == "id\ta\n1\tx\n"
    assert await pods.sh("without", "mysql -ppw shop") == "ERROR 1049 (42000): Unknown database 'shop'\n"
    assert not await pods.sh("second", "mysql -ppw shop -e 'drop database shop; create database shop'")
    assert "No database selected" in await pods.sh("second", "mysql -ppw shop -e 'drop database shop; show tables'")


async def test_a_server_runs_the_seed_file_of_a_draft(pods: Pods) -> None:
    seed = """CREATE TABLE t (password TEXT UNIQUE, city TEXT);
INSERT INTO t ("password", "city") VALUES ('it''s', 'Oslo'), ('hush', 'Rome');"""
    config_map = {"kind": "ConfigMap", "metadata": {"name": "seed"}, "data": {"seed.sql": seed}}
    await pods.make("ConfigMap", "seed", data=replace_credentials([config_map], Origins()).objects[0]["data"])
    volume = mounted("/docker-entrypoint-initdb.d", source={"configMap": {"name": "seed"}})
    await pods.run("pg", "postgres:16", env={"POSTGRES_PASSWORD": "pw"}, **volume)
    assert await pods.sh("pg", "psql -U postgres -tAc 'select * from t'") == "example1|Oslo\nexample2|Rome\n"


async def test_psql_queries_a_sandboxed_server(pods: Pods, tmp_path: Path) -> None:
    """Statements cannot access host files, use randomness or run forever."""
    probe = {"exec": {"command": ["psql", "-U", "app", "-c", "select 1"]}}
    await pods.run("pg", "postgres:16", env={"POSTGRES_PASSWORD": "pw", "POSTGRES_USER": "app"}, readinessProbe=probe)
    await pods.expose("pg", 5432)
    assert (
        await pods.sh("pg", "psql postgres://app:pw@pg/app -c 'select 1'")
        == " ?column? \n----------\n        1\n(1 row)\n\n"
    )
    assert "password authentication failed" in await pods.sh("pg", "psql -h pg -U app")
    assert await pods.sh("pg", "psql -U app -tAc 'select * from t'") == 'ERROR:  relation "t" does not exist\n'
    endless = "with recursive n(a) as (select 1 union all select a from n) select count(*) from n"
    said = await pods.sh("pg", f"""psql -U app -c "attach '{tmp_path}/x' as x; select random(); {endless}" """)
    assert (said.count("cannot be simulated"), os.listdir(tmp_path)) == (3, [])
