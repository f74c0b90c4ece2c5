"""Small applications for the tests of drafts."""

import json

from kubesim.drafts.application import Application
from kubesim.drafts.source import read_source

POSTGRES = "{image: 'postgres:17', environment: {POSTGRES_PASSWORD: example}}"


def tier(name, port, image="", variables=None, *, exposed=False, app="", **container):
    """A Deployment and its Service."""
    labels = {"app": app or name, "name": name}
    env = [{"name": key, "value": value} for key, value in (variables or {}).items()]
    own = {"name": name, "image": image or f"shop/{name}:1", "ports": [{"containerPort": port}], "env": env}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [own | container]}}
    service = {"selector": {"app": app or name}, "ports": [{"port": port}]} | ({"type": "NodePort"} if exposed else {})
    return [
        manifest("Deployment", name, "apps/v1", spec={"selector": {"matchLabels": labels}, "template": template}),
        manifest("Service", app or name, spec=service),
    ]


def database(name="db", **container):
    return tier(name, 5432, "postgres:17", {"POSTGRES_PASSWORD": "example"}, **container)


def manifest(kind, name, version="v1", **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def manifests_file(folder, *objects):
    path = folder / "app.yaml"
    path.write_text("\n---\n".join(dict.fromkeys(map(json.dumps, objects))), "utf-8")
    return path


def compose_file(folder, *services, rest=""):
    path = folder / "compose.yaml"
    path.write_text("services:\n" + "".join(f"  {each}\n" for each in services) + rest, "utf-8")
    return path


def calls_in(path):
    application = Application(read_source(path, {}).objects)
    return {each.name: calls for each in application.templates if (calls := application.calls(each))}
