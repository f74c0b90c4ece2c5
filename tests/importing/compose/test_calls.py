"""`depends_on` connects the programs that kubesim does not know."""

import json

import pytest

DATABASE = "db: {image: 'postgres:16', environment: {POSTGRES_PASSWORD: x}}"


def calls_of(workload):
    annotation = workload["spec"]["template"]["metadata"].get("annotations", {}).get("kubesim.dev/behavior")
    return annotation and json.loads(annotation)["calls"]


def project(*services):
    return "services:\n" + "".join(f"  {each}\n" for each in services)


def test_a_service_calls_its_dependencies_and_one_note_says_so(converted):
    objects, notes = converted(
        project(
            "web: {image: shop/web, ports: ['80:3000'], depends_on: [my_api]}",
            "my_api: {image: 'node:22', command: npm start, expose: [5000], depends_on: [db, queue]}",
            "queue: {image: 'rabbitmq:4-management', ports: ['15672:15672', '5672:5672']}",
            DATABASE,
        )
    )
    assert calls_of(objects["Deployment/web"]) == ["my-api:5000"]
    assert calls_of(objects["Deployment/my-api"]) == ["db:5432", "queue:5672"]
    assert notes[""] == [
        "in kubesim, web calls my_api; my_api calls db and queue (from depends_on; see the annotation "
        "kubesim.dev/behavior)"
    ]


@pytest.mark.parametrize(
    "service",
    [
        "{image: 'nginx:1.27', depends_on: [db]}",
        "{image: shop/worker, depends_on: [db]}",
        "{image: shop/web, expose: [80], environment: {DATABASE_URL: 'postgres://db:5432'}}",
        "{image: 'python:3', command: python -m http.server, expose: [8000], depends_on: [db]}",
        "{image: shop/web, expose: [80], depends_on: [db], networks: [front]}",
    ],
)
def test_other_services_call_nothing(converted, service):
    objects, _ = converted(project(f"web: {service}", DATABASE) + "networks: {front: {}}")
    assert calls_of(objects["Deployment/web"]) is None


@pytest.mark.parametrize(
    "service",
    [
        "{image: shop/migrate, restart: 'no'}",
        "{image: shop/worker}",
        "{image: shop/statistics, expose: [8125/udp]}",
        "{image: shop/api, expose: [80], scale: 0}",
    ],
)
def test_a_service_that_accepts_no_connections_is_not_called(converted, service):
    objects, _ = converted(project("web: {image: shop/web, expose: [80], depends_on: [other]}", f"other: {service}"))
    assert calls_of(objects["Deployment/web"]) is None


def test_a_label_chooses_the_calls(converted):
    labels = """{kubesim.dev/behavior: '{"calls": []}'}"""
    objects, _ = converted(
        project(f"web: {{image: shop/web, expose: [80], depends_on: [db], labels: {labels}}}", DATABASE)
    )
    assert calls_of(objects["Deployment/web"]) == []


def test_a_built_service_is_not_mistaken_for_a_well_known_image_of_its_name(converted):
    objects, _ = converted("name: quiz\n" + project("api: {build: ., expose: [3000], depends_on: [db]}", DATABASE))
    assert calls_of(objects["Deployment/api"]) == ["db:5432"]
