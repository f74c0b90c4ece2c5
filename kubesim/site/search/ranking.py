"""Finds the best results of a query. web/page/site/search_ranking.js does the same, and a test compares the two."""

import re
from collections import Counter, defaultdict

from kubesim.site.search.documents import Result
from kubesim.site.search.index import Index
from kubesim.site.search.words import pairs_of, stems_of, whole_title

CORRECTED_LENGTH_MIN = 5  # A shorter stem is close to too many others.


def search(index: Index, query: str) -> list[Result]:
    """The best results. One page, or one kind of step, does not take all the first places."""
    scores = scores_of(index, query)

    def ranked() -> list[int]:
        return sorted(scores, key=lambda position: (-scores[position], position))

    factors: dict[str, float] = defaultdict(lambda: 1)
    for position in ranked():
        result = index.results[position]
        group = result.page_title or result.kind
        scores[position] *= factors[group]
        factors[group] *= index.repetition_factor
    return [index.results[position] for position in ranked()[: index.results_max]]


def scores_of(index: Index, query: str) -> dict[int, float]:
    """The score of each result that has any of the words. It grows with the number of words that it has."""
    stems = stems_of(query)
    if not stems:
        return {}
    scores: dict[int, float] = defaultdict(float)
    matched = Counter[int]()
    for stem in dict.fromkeys(stems):
        for position, weight in weights_of(index, stem).items():
            scores[position] += weight
            matched[position] += 1
    for pair in [*pairs_of(stems), whole_title(stems)]:
        for position, paired in index.weights.get(pair, {}).items():
            scores[position] += paired * index.pair_factor
    is_identifier = re.search(index.identifier, query.strip())
    for position in scores:
        scores[position] *= 4 + matched[position]
        if is_identifier and index.results[position].kind == "reference":
            scores[position] *= index.identifier_factor
    return scores


def weights_of(index: Index, stem: str) -> dict[int, float]:
    """For each result, the weight of the word or of its best alternative."""
    weights: dict[int, float] = dict(index.weights.get(stem, {}))
    for term in alternatives_of(index, stem):
        for position, weight in index.weights.get(term, {}).items():
            weights[position] = max(weights.get(position, 0), weight * index.alternative_factor)
    return weights


def alternatives_of(index: Index, stem: str) -> list[str]:
    """The synonyms of a known word. For any other, its most common completion or correction."""
    if stem in index.weights or stem in index.synonyms:
        return index.synonyms.get(stem, [])
    similar = similar_terms(index, stem)
    if not similar:
        beginning = stem[:-2]  # The ending may be misspelt, as in "schedular".
        return stems_of(beginning) if len(beginning) >= CORRECTED_LENGTH_MIN else []
    most = max(len(index.weights[term]) for term in similar)
    return [term for term in similar if len(index.weights[term]) == most]


def similar_terms(index: Index, stem: str) -> list[str]:
    """The terms that begin with the stem, or differ from it by one letter."""
    spellings = shortened(stem) if len(stem) >= CORRECTED_LENGTH_MIN else set()
    terms = [term for term in index.weights if term[0] == stem[0]]
    return [term for term in terms if term.startswith(stem) or spellings & shortened(term)]


def shortened(word: str) -> set[str]:
    """The word, and the word without each of its letters."""
    return {word[:at] + word[at + 1 :] for at in range(len(word) + 1)}
