"""`crd-conversion-webhook`: turns objects of stable.example.com between v1 (`hostPort`) and v2 (`host` and `port`)."""

import json

from kubesim.api.stored import Object
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import JSON, certificates_of, compact, klog, path_of, text
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.program import HttpHandling, Program, ServeHttp, Sleep
from kubesim.containers.shell.shell import Shell

FLAGS = {"tls-cert-file": "", "tls-private-key-file": "", "port": "443"}
GROUP = "stable.example.com"


class ConversionError(Exception):
    """An object cannot be turned into that version."""


def crd_conversion_webhook(shell: Shell, flags: Flags) -> Program:
    """Listens until it is stopped."""

    def answer(request: HttpRequest) -> HttpHandling:
        if path_of(request) == "/readyz":
            return text("ok")
        if path_of(request) != "/crdconvert":
            return text("404 page not found\n", 404)
        yield klog(shell, "framework.go:121", f"handling request: {request.body.decode(errors='replace')}")
        review = json.loads(request.body)
        wanted = review["request"]
        response: Object = {"uid": wanted["uid"], "result": {"status": "Success", "metadata": {}}}
        try:
            objects = [converted(each, wanted["desiredAPIVersion"]) for each in wanted["objects"]]
            response["convertedObjects"] = objects
        except ConversionError as error:
            response["result"] |= {"status": "Failure", "message": str(error)}
        said = {"kind": review["kind"], "apiVersion": review["apiVersion"], "response": response}
        return text(compact(said), content_type=JSON)

    yield ServeHttp(flags.number("port"), answer, True, certificates_of(shell, flags))
    yield Sleep(None)
    return 0


def converted(obj: Object, wanted: str) -> Object:
    """An object in another version."""
    given = obj["apiVersion"]
    if given == wanted:
        raise ConversionError(f"conversion from a version to itself should not call the webhook: {wanted}")
    rest = {name: value for name, value in obj.items() if name not in ("hostPort", "host", "port")}
    rest["apiVersion"] = wanted
    if (given, wanted) == (f"{GROUP}/v1", f"{GROUP}/v2"):
        if "hostPort" in obj:
            parts = obj["hostPort"].split(":")
            if len(parts) != 2:
                raise ConversionError(f"invalid hostPort value `{obj['hostPort']}`")
            rest |= {"host": parts[0], "port": parts[1]}
        return rest
    if (given, wanted) == (f"{GROUP}/v2", f"{GROUP}/v1"):
        if "host" in obj or "port" in obj:
            rest["hostPort"] = f"{obj.get('host', '')}:{obj.get('port', '')}"
        return rest
    raise ConversionError(f'unexpected conversion version "{wanted}"')
