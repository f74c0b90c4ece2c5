"""What the search knows about English words beyond their stems."""

from collections import defaultdict

from kubesim.site.search.words import stems_of

# They say little about the subject of a question, even if few documents have them.
WEAK_WORDS = (
    "add after again all already another before best each error every example explain find fix get give go good help "
    "keep know let long make many much only other problem put same see show some still take too understand view way"
)
# A term of Kubernetes or of the manual, and the everyday words that also find it.
EVERYDAY_WORDS = {
    "application": "app microservice",
    "autoscaler": "hpa autoscale",
    "choose": "pick decide select",
    "cka": "exam certification",
    "class": "lecture workshop semester",
    "component": "architecture",
    "configuration": "config",
    "connection": "talk reach reachable communicate",
    "course": "curriculum syllabus plan",
    "crashloopbackoff": "crash",
    "cronjob": "periodic recurring daily",
    "delete": "remove",
    "determinism": "deterministic reproducible repeatable",
    "embed": "moodle canvas lms blog iframe",
    "environment": "env",
    "exercise": "homework assignment challenge",
    "failure": "broken dead die dies died down",
    "fidelity": "accurate realistic supported unsupported limitation",
    "first": "beginner introduction intro basics tutorial quickstart",
    "flask": "django fastapi express nodejs nestjs react spring springboot rails laravel dotnet",  # Any framework.
    "forbidden": "denied unauthorized",
    "grade": "autograder mark score assess",
    "ingress": "expose domain",
    "install": "setup",
    "job": "task batch",
    "language": "translate translation localize german french spanish chinese",
    "macos": "mac",
    "manifest": "yaml",
    "manipulate": "cheat plagiarism tamper",
    "memory": "ram oom",
    "networkpolicy": "firewall isolate",
    "node": "machine worker",
    "offline": "internet wifi",
    "outside": "internet external",
    "persistent": "data",
    "plane": "master",
    "privacy": "gdpr tracking telemetry",
    "probe": "health healthcheck",
    "publish": "host",
    "question": "quiz",
    "quorum": "consensus majority",
    "rbac": "permission rights",
    "reconcile": "reconciliation healing",
    "rollback": "revert undo",
    "rollout": "release",
    "secret": "password credential",
    "service": "expose svc",
    "site": "website",
    "slide": "presentation powerpoint lecture",
    "speed": "faster slower",
    "stuck": "hang frozen forever",
    "submission": "submit",
    "teach": "teacher instructor professor lecture",
    "toleration": "untolerated",
    "troubleshoot": "debug diagnose",
    "volume": "disk storage",
    "write": "build create make author",
}


def synonyms_by_stem() -> dict[str, list[str]]:
    """The stem of each everyday word → the stems of its terms."""
    synonyms: dict[str, list[str]] = defaultdict(list)
    for term, words in EVERYDAY_WORDS.items():
        for stem in stems_of(words):
            synonyms[stem] += stems_of(term)
    return dict(synonyms)
