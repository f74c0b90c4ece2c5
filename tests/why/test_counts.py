"""Answers that depend on the number of Pods."""

import pytest

from tests.explained import ask, said
from tests.why.test_after_outage import run_steps

pytestmark = pytest.mark.cluster(nodes=2)


async def test_an_hpa_at_its_maximum_names_the_surge_of_a_rollout(cluster):
    await run_steps(
        cluster,
        {"addon": "metrics-server"},
        {"Deployment/api": {"replicas": 4, "container": {"resources": {"requests": {"memory": "100Mi"}}}}},
        """patch deploy api -p '{"spec": {"minReadySeconds": 120, "strategy": {"rollingUpdate": {"maxSurge": 4, """
        """"maxUnavailable": 0}}, "template": {"metadata": {"annotations": """
        """{"kubesim.dev/behavior": "{\\"memory\\": \\"68Mi\\"}"}}}}}'""",
        200,
        "autoscale deploy api --min=2 --max=8 --memory=80%",
        60,
        "set env deploy/api V=2",
        90,
    )
    assert "comes from 12 Pods, not from 8" in said(cluster, "hpa/api")
    assert "Raise" not in str(ask(cluster, "hpa/api")["remedies"])


async def test_pods_are_not_counted_unless_all_were_examined(cluster):
    await run_steps(cluster, {"Deployment/web": {"replicas": 60, "pod": {"nodeSelector": {"disk": "ssd"}}}}, 30)
    (repetition,) = [each for each in ask(cluster, "deploy/web")["reasons"] if each.startswith("The same applies")]
    assert repetition.endswith(" and others.")
