"""Groups narration lines into beats, which are the steps of an animation, and turns a line into a headline."""

from kubesim.api.stored import Object
from kubesim.history.narration.events import What
from kubesim.presentation.picture.entries import Headline

ASIDE = ("say", "ask", "met", "failed", "before")  # Styles of lines that do not report a change.
HEARTBEATS = (What.HEARTBEAT_MISSED, What.HEARTBEAT_RESUMED)
ALIKE_SECONDS = 5.0


def is_news(line: Object) -> bool:
    """Whether a line starts a beat, which is one step of an animation."""
    is_aside = line["style"] in ASIDE or (line["style"] == "output" and not line.get("actor"))
    return not is_aside and not line.get("isLike")


def are_alike(line: Object, before: Object) -> bool:
    """Whether two lines belong to one beat, as when twelve nodes fail or stop sending heartbeats at once."""
    is_trouble = line.get("verb") or line.get("type") in HEARTBEATS
    is_near = line.get("seconds", 0) - before.get("seconds", 0) < ALIKE_SECONDS
    return bool(is_trouble and is_near) and all(line.get(key) == before.get(key) for key in ("type", "verb"))


def news_of(line: Object) -> Headline:
    """Builds a headline from a line's text, actor and cause. In a heartbeat line, the kubelet is the subject."""
    if line.get("type") in HEARTBEATS:
        return Headline(f"{line['actor']} {line['text']}")
    actor = "" if line["style"] == "fault" else line.get("actor")
    return Headline(line["text"], " ← ".join(filter(None, (actor, line.get("because")))))


def headline_of(line: Object) -> Headline:
    """Builds a line's headline: the plain-language sentence, with the technical text below it."""
    news = news_of(line)
    if not line.get("headline"):
        return news
    return Headline(line["headline"], " ← ".join(filter(None, (news.what, line.get("because")))))
