"""The overview says that the simulator may be the cause wherever the full answer does, and only there."""

import pytest

from kubesim.why.statement import SIMULATOR_LIMIT
from tests.why.test_overview import busybox
from tests.why.test_overview_verdict import overview_after

pytestmark = pytest.mark.cluster(nodes=1)
MAIL = {"image": "maildev/maildev:1.1.0", "ports": [{"containerPort": 25}]}
EXACTLY_DESCRIBED = ("nginx", "tomcat:9", "gcr.io/google-samples/hello-app:1.0", "grafana/grafana", "maildev/maildev")
EXPOSE = "expose deploy app --port=25"


@pytest.mark.parametrize(
    ("container", "steps", "is_limit"),
    [
        (busybox("main", "wget -T 2 https://files.example.net/seed.sql"), [], True),
        (busybox("main", "until wget -T 2 http://8.8.8.8; do sleep 5; done"), [], True),
        (busybox("main", "until wget -T 2 http://wikipedia.fr; do sleep 5; done"), [], True),
        (busybox("main", "until wget -T 2 http://web.prdo; do sleep 5; done"), [], False),
        (MAIL, [EXPOSE], True),
        (MAIL | {"readinessProbe": {"tcpSocket": {"port": 25}}}, [], True),
        (MAIL | {"livenessProbe": {"tcpSocket": {"port": 25}}}, [], True),
        (MAIL | {"ports": [{"containerPort": 25}, {"containerPort": 1080}]}, [EXPOSE], False),
        (MAIL | {"image": "team/hello-app:1"}, [EXPOSE], True),
        *((MAIL | {"image": image}, [EXPOSE], False) for image in EXACTLY_DESCRIBED),
    ],
)
async def test_a_problem_names_a_limit_once(cluster, container, steps, is_limit):
    overview = await overview_after(cluster, {"Deployment/app": {"container": container}}, *steps, 90)
    (problem,) = overview["problems"]
    assert problem["cause"].count(SIMULATOR_LIMIT) == is_limit
