"""The rules of the ReplicaSet controller's levels, applied to the drawn rows. A flaw is a student's misconception."""

ACTIONS = {-2: "Delete 2", -1: "Delete 1", 0: "No change", 1: "Create 1", 2: "Create 2"}
SECONDS = {"s": 1, "min": 60, "h": 3600}


def with_action(drawn, answers, counted):
    replicas = int(drawn.rows[-1].title.removeprefix("replicas: "))
    return answers | {"action": ACTIONS.get(replicas - sum(each in counted for each in answers.values()))}


def count_pods(drawn, flaw=""):
    def counts(row):
        lines = [line.strip("*") for line in row.cells[0].lines]
        return (lines[0] not in ("Terminating", "Failed (Evicted)")) != (flaw in lines)

    return with_action(
        drawn, {row.key: "Count" if counts(row) else "Do not count" for row in drawn.rows[:-1]}, ["Count"]
    )


def claim_pods(drawn, flaw=""):
    selector = set(drawn.head.cells[0].chips)

    def answer(row):
        labels = set(row.cells[0].chips)
        matches = {"any": bool(selector & labels), "exact": selector == labels}.get(flaw, selector <= labels)
        if row.notes[0] == "owner: **web**":
            return "Keep" if matches or flaw == "keeps" else "Release"
        is_free = row.notes[0] == "**no owner**" or flaw == "steals"
        return "Adopt" if matches and is_free and flaw != "no adoption" else "Ignore"

    return with_action(drawn, {row.key: answer(row) for row in drawn.rows[:-1]}, ["Keep", "Adopt"])


def scale_down(drawn, flaw=""):
    def rank(row):
        place, status, age = row.cells
        number, unit, _ = age.lines[0].split()
        keys = {
            "scheduled": hasattr(place, "chips"),
            "ready": status.lines[0] == "**Running, ready**",
            "replicas": -sum(each.cells[0] == place for each in drawn.rows),
            "age": int(number) * SECONDS[unit] * (-1 if flaw == "oldest" else 1),
        }
        return [value for key, value in keys.items() if key != flaw and (flaw != "newest" or key == "age")]

    return {"one": min(drawn.rows, key=rank).buttons[0]}


RULES = {
    "count_pods": (
        count_pods,
        {
            "crashing": "CrashLoopBackOff",
            "pending": "Pending",
            "unreachable": "its node is unreachable",
            "terminating": "Terminating",
            "failed": "Failed (Evicted)",
        },
    ),
    "claim_pods": (
        claim_pods,
        {
            "one label": "any",
            "exact labels": "exact",
            "never releases": "keeps",
            "never adopts": "no adoption",
            "ignores owners": "steals",
        },
    ),
    "scale_down": (
        scale_down,
        {
            "newest": "newest",
            "oldest": "oldest",
            "ignores readiness": "ready",
            "ignores nodes": "replicas",
            "ignores unscheduled": "scheduled",
        },
    ),
}
