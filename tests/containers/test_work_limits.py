"""No pattern, statement or Python program keeps a simulated server, and with it the event loop, busy without bound."""

import ast
from fnmatch import fnmatchcase

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.addons.ingress_routes import Route, match_route
from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.containers.corefile import rewritten, rule_of
from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.program import PREEMPT, run_immediately
from kubesim.containers.python.source import instrument
from kubesim.containers.redis import Redis, decode_resp
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.files import Files
from kubesim.containers.sql import TOO_EXPENSIVE, Query, SqlServer, Table
from tests.containers.conftest import Pods
from tests.containers.test_nginx import get, nginx

EXPONENTIAL = "(a+)+$"
NEAR_MISS = "a" * 60 + "!"
ENDLESS_ROWS = "with recursive n(i) as (select 1 union all select i + 1 from n)"


def test_an_exponential_pattern_is_matched_in_linear_time() -> None:
    """nginx, the ingress controller and CoreDNS all accept regular expressions from the user."""
    server = nginx(f'server {{ location ~ "^/{EXPONENTIAL}" {{ return 200 yes; }} }}')
    assert (get(server, "/aaa").code, get(server, f"/{NEAR_MISS}").code) == (200, 404)

    route = Route("", f"/{EXPONENTIAL}", False, "default", "web", 80, "default/web", rewrite="/b$1", is_pattern=True)
    assert match_route([route], "", f"/{NEAR_MISS}") is None
    assert route.path_inside("/AAa?x") == "/bAAa?x"

    rule = rule_of(["name", "regex", r"^(a+)+\.$", "{1}.example"])
    assert rule is not None
    assert (rewritten([rule], "aaa"), rewritten([rule], NEAR_MISS)) == ("aaa.example", NEAR_MISS)


def test_nginx_answers_500_at_its_match_limit() -> None:
    """Back-references cannot be matched in linear time, so PCRE has a match limit too."""
    server = nginx(r"server { location ~ ^/(a*)(a*)(a*)(a*)(a*)\1\2\3\4\5$ { return 200 yes; } }")
    assert get(server, f"/{NEAR_MISS}").code == 500


@given(
    st.lists(st.sampled_from(["a", "b", ".", "*", "?", "[ab]", "[!a]", "[a-c]", "+"])), st.text("ab.+\n", max_size=6)
)
def test_a_glob_matches_as_fnmatch_does(parts: list[str], text: str) -> None:
    pattern = "".join(parts)
    assert LimitedMatcher().matches_glob(pattern, text) == fnmatchcase(text, pattern)


def test_redis_yields_between_commands_and_limits_its_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    redis = Redis(Files(), ContainerEnvironment(), (), lambda: 0)

    def ask(line: str) -> object:
        return decode_resp(run_immediately(redis.answer(line.encode(), "")))[0]

    assert list(redis.answer(b"ping\n" * 10, "")) == [PREEMPT] * 9
    ask(f"set {NEAR_MISS} {'x' * 10_000}")
    assert ask(f"keys {'*a' * 30}b") == []
    assert ask("keys a*[!a]") == [NEAR_MISS]
    assert "too large" in str(ask("mget " + f"{NEAR_MISS} " * 1000))
    monkeypatch.setattr("kubesim.containers.redis.DUMP_BYTES_MAX", 11_000)
    assert ask(f"rpush list {'x' * 2000}") == 1
    assert str(ask("rpush list x")).startswith("OOM")
    assert (ask("del list"), ask("set a 1")) == (1, "OK")


def query(server: SqlServer, statement: str) -> Table:
    data = msgspec.json.encode(Query(database="postgres", statement=statement))
    return msgspec.json.decode(run_immediately(server.answer(data, "")), type=Table)


@pytest.mark.parametrize(
    "statement",
    [
        f"{ENDLESS_ROWS} select count(*) from n",
        f"{ENDLESS_ROWS} select printf('%.60000c', 'a') || i from n order by 1",
        f"{ENDLESS_ROWS} select i from n where printf('%.900c', 'a') || i like '%{'a' * 200}b'",
    ],
)
def test_an_sql_statement_without_bound_is_stopped(statement: str) -> None:
    server = SqlServer("postgres", Files(), ContainerEnvironment(), lambda: 0)
    assert query(server, statement).notice == TOO_EXPENSIVE


def test_sql_limits_do_not_affect_long_values_and_like() -> None:
    server = SqlServer("postgres", Files(), ContainerEnvironment(), lambda: 0)
    query(server, "create table t (a text)")
    assert query(server, f"insert into t values ('Ab.c'), ('50%'), (null), ('{'x' * 20_000}')").changed == 4
    assert query(server, "select a from t where a like 'a_.%' or a like '%!%' escape '!'").rows == (("Ab.c",), ("50%",))
    assert query(server, "select max(length(a)) from t").rows == ((20_000,),)


def test_a_long_init_script_runs_in_slices_and_survives_a_restart() -> None:
    script = "create table t (a int);" + "insert into t values (1);" * 50
    environment = ContainerEnvironment(files={"/docker-entrypoint-initdb.d/a.sql": File(script.encode())})
    files = Files()
    files.show(environment)
    SqlServer("postgres", files, environment, lambda: 0)
    restarted = SqlServer("postgres", files, environment, lambda: 0)
    assert next(restarted.answer(b"{}", "")) is PREEMPT
    assert query(restarted, "select count(*) from t").rows == ((50,),)
    assert query(SqlServer("postgres", files, environment, lambda: 0), "select count(*) from t").rows == ((50,),)


@pytest.mark.parametrize(
    "code",
    [
        "for i in range(10**12): pass",
        "for i in range(10**12):\n    try:\n        if i < 0: break\n    finally: pass",
        "print(sum(1 for i in range(10**7) for j in ()))",
        "def f(n):\n    return n if n < 2 else f(n - 1) + f(n - 2)\nf(99)",
        "f = lambda n: n and f(n - 1) + f(n - 1)\nf(99)",
    ],
)
def test_a_python_program_is_preempted(code: str) -> None:
    program = Interpreter(ContainerEnvironment(image="python:3.14"), Files(), lambda: 0).command(["python", "-c", code])
    assert [next(program) for _ in range(3)] == [PREEMPT] * 3
    program.close()


async def test_python_can_call_back_from_a_built_in_function_many_times(pods: Pods) -> None:
    """The interpreter cannot be preempted inside a built-in function, so it keeps running."""
    await pods.run("x", "python:3.14", "python", "-c", "print(sorted(range(30000), key=lambda x: -x)[0])")
    assert await pods.log("x") == "29999\n"


def test_counting_steps_does_not_change_a_python_program() -> None:
    code = (
        "def f(n):\n    'doc'\n    for i in (1, 2): yield_ = i\n    return {k: [x for x in range(k) if x] for k in n}\n"
        "g = lambda a: a or 0\nfor a in [1]:\n    for b in 1, 2:\n        while not a: pass\n"
        "result = f([2, 3]), g(0), sum(g(x) for x in (1, 2)), [lambda: 0 for _ in ()], f'{[y for y in (1,)]}'"
    )
    plain: dict[str, object] = {}
    counted: dict[str, object] = {"_kubesim_step": lambda: True, "_turn": lambda: True}
    exec(code, plain)
    exec(instrument(code), counted)
    assert counted["result"] == plain["result"]
    assert ast.parse(instrument(code)).body[-1].lineno == ast.parse(code).body[-1].lineno
