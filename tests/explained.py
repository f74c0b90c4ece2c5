"""Assertions about the answers of `kubesim why`. Tests check a rule's identifier and values, never its sentences."""

from kubesim.serve.control.why import answer_as_data
from kubesim.why import ClusterHistory


def ask(cluster, wanted, namespace="default"):
    """Returns the answer about an object such as `deploy/web`, as JSON data."""
    return answer_as_data(ClusterHistory(cluster), wanted, namespace)


def said(cluster, wanted):
    """Returns the object's state and every sentence of the answer."""
    answer = ask(cluster, wanted)
    return "\n".join([answer["now"], *answer["said"]])


def rules_of(answer):
    """Returns the rules of an answer in their order, without the outdated ones."""
    return [each["rule"] for each in answer["decisions"] if not each["outdated"]]


def stated(answer, rule, **values):
    """Returns the answer's first decision by `rule` with these values."""
    for decision in answer["decisions"]:
        if decision["rule"] == rule and values.items() <= decision["values"].items():
            return decision
    found = "\n".join(f"  {each['rule']} {each['values']}" for each in answer["decisions"])
    raise AssertionError(f"no decision {rule} {values} in the answer about {answer['object']}; there are:\n{found}")
