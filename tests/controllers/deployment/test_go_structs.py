"""Templates as Go prints them, and their hashes on a real v1.36, which must not change with the release."""

from typing import Any

import pytest

from kubesim.controllers.controller_history import get_patch, revision_hash
from kubesim.controllers.deployment.go_structs import UnknownFieldError, dump
from kubesim.controllers.deployment.revision import compute_hash


def template(image: str = "nginx", pull: str = "Always", **spec: Any) -> dict[str, Any]:
    """As the API server defaults it."""
    resources = spec.pop("resources", {})
    container = {
        "name": spec.pop("name", "c"),
        "image": image,
        "resources": resources,
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "File",
        "imagePullPolicy": pull,
    }
    return {
        "metadata": {"labels": {"app": spec.pop("app", "web")}},
        "spec": {
            "containers": [container],
            "restartPolicy": "Always",
            "terminationGracePeriodSeconds": 30,
            "dnsPolicy": "ClusterFirst",
            "securityContext": {},
            "schedulerName": "default-scheduler",
            **spec,
        },
    }


SELECTOR = {"matchLabels": {"app": "web"}}
APART = {
    "podAntiAffinity": {
        "requiredDuringSchedulingIgnoredDuringExecution": [
            {"labelSelector": SELECTOR, "topologyKey": "kubernetes.io/hostname"}
        ]
    }
}
SPREAD = {
    "maxSkew": 1,
    "topologyKey": "topology.kubernetes.io/zone",
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": SELECTOR,
}


@pytest.mark.parametrize(
    ("given", "hash_"),
    [
        (template(), "64586f5df"),
        (template(name="nginx"), "7887448d46"),
        (template("nginx:1", "IfNotPresent"), "7866ccff64"),
        (template("nginx:2", "IfNotPresent"), "57dbd5bc75"),
        (template(name="nginx", resources={"requests": {"cpu": "10m"}}), "87f9d5999"),
        (template("nginx:1", "IfNotPresent", resources={"requests": {"cpu": "5"}}), "9c6f97c8"),
        (
            template(app="low", resources={"requests": {"cpu": "450m"}}, priorityClassName="tl-low"),
            "595f854ff7",
        ),
        (template(affinity=APART), "644dd87789"),
        (template(readinessGates=[{"conditionType": "example.com/gate"}]), "6c57df4bb4"),
        (template(topologySpreadConstraints=[SPREAD]), "64cdfd495"),
        (template(resources={"requests": {"memory": "128Mi"}}), "6c69685d9f"),
        (template(resources={"requests": {"memory": "8Gi"}}), "76fb5d7c8"),
        (template(resources={"requests": {"memory": "0"}}), "7bc769759b"),
        (template(resources={"requests": {"memory": "129e6"}}), "5f6ff84cf4"),
    ],
)
def test_a_template_has_the_hash_that_a_real_control_plane_gave_it(given: dict[str, Any], hash_: str) -> None:
    assert compute_hash(given, None) == hash_


@pytest.mark.parametrize(
    ("value", "printed"),
    [
        ("100m", "{i:(resource.int64Amount){value:(int64)100 scale:(resource.Scale)-3} d:(resource.infDecAmount)"
         "{Dec:(*inf.Dec)<nil>} s:(string)100m Format:(resource.Format)DecimalSI}"),
        ("1024Mi", "{i:(resource.int64Amount){value:(int64)1073741824 scale:(resource.Scale)0} d:"
         "(resource.infDecAmount){Dec:(*inf.Dec)<nil>} s:(string)1Gi Format:(resource.Format)BinarySI}"),
        ("0", "{i:(resource.int64Amount){value:(int64)0 scale:(resource.Scale)0} d:(resource.infDecAmount)"
         "{Dec:(*inf.Dec)<nil>} s:(string)0 Format:(resource.Format)DecimalSI}"),
    ],
)  # fmt: skip
def test_a_quantity_is_printed_as_its_go_struct(value: str, printed: str) -> None:
    assert dump(value, "resource.Quantity") == f"(resource.Quantity){printed}"


def test_embedded_structs_and_int_or_string_ports_are_printed_as_in_go() -> None:
    probe = {"httpGet": {"path": "/", "port": "web"}, "periodSeconds": 5}
    printed = dump(probe, "*core.v1.Probe")
    assert printed.startswith("(*v1.Probe){ProbeHandler:(v1.ProbeHandler){Exec:(*v1.ExecAction)<nil> HTTPGet:")
    assert "Port:(intstr.IntOrString){Type:(intstr.Type)1 IntVal:(int32)0 StrVal:(string)web}" in printed
    assert "PeriodSeconds:(int32)5" in printed


def test_a_vendor_specific_volume_is_included_in_the_hash() -> None:
    """Every field of the struct counts, even deprecated ones."""
    volume = {"name": "v", "rbd": {"monitors": ["a"], "image": "i"}}
    printed = dump(template(volumes=[volume]), "core.v1.PodTemplateSpec")
    assert "RBD:(*v1.RBDVolumeSource){CephMonitors:([]string)[a] RBDImage:(string)i FSType:(string) " in printed


def test_a_template_that_cannot_be_printed_as_in_go_still_has_a_hash() -> None:
    """An unusual quantity must not block a rollout."""
    odd = template(resources={"requests": {"cpu": "1234567890123456789"}})
    with pytest.raises(UnknownFieldError):
        dump(odd, "core.v1.PodTemplateSpec")
    assert compute_hash(odd, None) != compute_hash(template(), None)


def test_a_statefulset_revision_with_a_line_separator_has_the_real_hash() -> None:
    given = template()
    given["spec"]["containers"][0]["args"] = ["\N{LINE SEPARATOR}"]
    assert revision_hash(get_patch({"spec": {"template": given}}), 0) == "59c9c4c58d"
