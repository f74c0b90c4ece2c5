"""The errors of a webhook call: the webhook is unreachable, or its response is invalid.

The webhook's failurePolicy decides whether the request then fails.

Upstream: ErrCallingWebhook and ErrWebhookRejection in k8s.io/apiserver/pkg/util/webhook/error.go.
"""

from __future__ import annotations


class CallError(Exception):
    """The webhook call failed. If `is_transport`, the message is prefixed with the URL."""

    def __init__(self, text: str, *, is_transport: bool = True) -> None:
        super().__init__(text)
        self.text = text
        self.is_transport = is_transport


class InvalidResponseError(Exception):
    """The webhook's response is not a valid AdmissionReview for the request."""


def status_message(status: int, body: bytes) -> str:
    """Returns client-go's error message for an HTTP status."""
    messages = {
        401: "the server has asked for the client to provide credentials",
        403: "forbidden: unknown",
        404: "the server could not find the requested resource",
        405: "the server does not allow this method on the requested resource",
        413: "Request entity too large: ",
    }
    if status in messages:
        return messages[status]
    text = body.decode(errors="replace").strip()
    if status == 400:
        return "the server rejected our request for an unknown reason"
    return f"an error on the server ({text!r}) has prevented the request from succeeding".replace("'", '"')
