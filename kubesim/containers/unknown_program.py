"""The default HTTP responses of a program that is not simulated.

It responds with its Pod's name, which shows which replica served a request. As an admission webhook it allows every
request, and as a conversion webhook it changes only the apiVersion. This lets an operator's Helm chart install with
its webhooks.
"""

import re

from kubesim.api import json_codec
from kubesim.containers.http_message import NOTICE_HEADER, HttpAnswer, HttpRequest
from kubesim.containers.web_servers import Page, quiet, text_page

REVIEWS = (b'"AdmissionReview"', b'"ConversionReview"')
PROBE_WARNING_PREFIX = "kubesim: the program in the image "
SERVER_NOTICE_END = "It responds with the name of its Pod."
_name = text_page("{hostname}\n")


def not_simulated(subject: str) -> str:
    """The line that is logged instead of the output of a program that is not simulated."""
    return (
        f"kubesim: {subject} is not simulated. To describe its behavior and its log, add the Pod annotation "
        'kubesim.dev/behavior, for example {"log": [{"text": "started"}]}, or see `kubesim registry publish --help`.'
    )


def skipped_program(line: str) -> str:
    """The name of the program that a line of `not_simulated` is about; "" for any other line."""
    match = re.match(r"kubesim: the program (\S+) is not simulated", line)
    return match[1] if match else ""


def probe_warning(image: str) -> str:
    """The API server's warning for a container with such a program and an HTTP probe."""
    return (
        f"{PROBE_WARNING_PREFIX}{image} is not run: its HTTP probes always pass, and it responds with the name of its "
        "Pod; see `kubesim manual containers`"
    )


def server_notice(image: str) -> str:
    """The notice for the clients of such a program."""
    return f"kubesim: the server in the image {image} is not simulated. {SERVER_NOTICE_END}"


def answer(request: HttpRequest, hostname: str) -> HttpAnswer:
    """The response of an unknown program to any request."""
    if group := re.fullmatch(r"/apis/([\w.-]+\.[\w.-]+/v\w+)(\?.*)?", request.path):
        # Discovery for an APIService. If a group has no resources, kubectl prints an error on every command.
        only = {"name": "metrics", "singularName": "", "namespaced": True, "kind": "MetricValueList", "verbs": ["get"]}
        listed = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group[1], "resources": [only]}
        return HttpAnswer(200, {"Content-Type": "application/json"}, json_codec.dumps(listed))
    if not any(kind in request.body for kind in REVIEWS):
        return _name(request, hostname)
    try:
        review = json_codec.loads(request.body)
        asked = review["request"]
        response = {"uid": asked["uid"]}
        if review["kind"] == "AdmissionReview":
            response["allowed"] = True
        else:
            wanted = {"apiVersion": asked["desiredAPIVersion"]}
            response |= {
                "result": {"status": "Success"},
                "convertedObjects": [each | wanted for each in asked["objects"]],
            }
        answered = {"kind": review["kind"], "apiVersion": review["apiVersion"], "response": response}
    except ValueError, LookupError, TypeError:
        return HttpAnswer(400, {"Content-Type": "text/plain; charset=utf-8"}, b"no review\n")
    return HttpAnswer(200, {"Content-Type": "application/json"}, json_codec.dumps(answered))


def with_notice(image: str) -> Page:
    """Like `UNKNOWN`, but marks the response as a placeholder."""
    notice = server_notice(image)

    def marked(request: HttpRequest, hostname: str) -> HttpAnswer:
        found = answer(request, hostname)
        if found.body != f"{hostname}\n".encode():
            return found
        # A browser does not show the header, and a write must not look as if it had succeeded.
        is_in_body = request.accepts_html or request.method not in ("GET", "HEAD")
        return found.with_notice(notice, is_in_body=is_in_body)

    return Page(marked, quiet)


def with_visible_notice(response: HttpAnswer) -> HttpAnswer:
    """Adds the notice to a body that is only a Pod's name. This is for real clients, which hide the header."""
    notice = response.headers.get(NOTICE_HEADER, "")
    is_hidden = notice.endswith(SERVER_NOTICE_END) and notice.encode() not in response.body
    return response.with_notice(notice, is_in_body=True) if is_hidden else response


UNKNOWN = Page(answer, quiet)
