"""The errors of a webhook call: the webhook is unreachable, or its response is invalid.

The webhook's failurePolicy decides whether the request then fails.

Upstream: ErrCallingWebhook and ErrWebhookRejection in k8s.io/apiserver/pkg/util/webhook/error.go.
"""

from kubesim.api.go_text import go_quote

SUCCESS_CODES = range(200, 207)
BODY_BYTES_MAX = 2048  # How much of a response an error quotes.
_MESSAGES = {
    400: "the server rejected our request for an unknown reason",
    401: "the server has asked for the client to provide credentials",
    404: "the server could not find the requested resource",
    405: "the server does not allow this method on the requested resource",
    409: "the server reported a conflict",
    422: "the server rejected our request due to an error in our request",
    429: "the server has received too many requests and has asked us to try again later",
    503: "the server is currently unable to handle the request",
    504: "the server was unable to return a response in the time allotted, but may still be processing the request",
}


class CallError(Exception):
    """The webhook call failed. If `is_transport`, the message is prefixed with the URL."""

    def __init__(self, text: str, *, is_transport: bool = True) -> None:
        super().__init__(text)
        self.text = text
        self.is_transport = is_transport


class ClientError(CallError):
    """The webhook was not called, because its `clientConfig` is unusable."""


class InvalidResponseError(Exception):
    """The webhook's response is not a valid AdmissionReview for the request."""


def status_message(status: int, body: bytes) -> str:
    """Returns client-go's error message for an HTTP status."""
    if status in _MESSAGES:
        return _MESSAGES[status]
    text = body[:BODY_BYTES_MAX].decode(errors="replace").strip()
    if status in (403, 406, 415):
        return text
    if status >= 500:
        return f"an error on the server ({go_quote(text)}) has prevented the request from succeeding"
    return f"the server responded with the status code {status} but did not return more information"
