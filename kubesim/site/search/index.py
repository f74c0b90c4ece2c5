"""Weighs each term of each document with BM25F, so that a search only has to add up weights."""

import math
from collections import Counter, defaultdict
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from statistics import fmean

import msgspec

from kubesim.api.files import read_file
from kubesim.serve.disk_cache import CacheEntry
from kubesim.site.manual import Page
from kubesim.site.search.documents import GLOSSARY, ROW_LABEL, Document, Result, manual_documents, step_documents
from kubesim.site.search.vocabulary import WEAK_WORDS, synonyms_by_stem
from kubesim.site.search.words import ENDINGS, FILLER_WORDS, NEGATION, pairs_of, part_stems_of, stems_of, whole_title

SATURATION = 2.5  # BM25's k1.
LENGTH_EFFECT = 0.5  # BM25's b.
PART_WEIGHT = 0.4
REPETITION_EXPONENT = 0.65  # A word that a text repeats ten times counts less than five times.
KIND_WEIGHTS = {"lesson": 1.15, "experiment": 1.1, "practice": 1.1, "reference": 0.7}
WEAK_WORD_WEIGHT = 0.35
SYMPTOMS_PAGE = "troubleshooting#"  # The rows of its tables count almost as much as titles.
# A command, a flag, or a field such as maxSurge or spec.nodeName.
IDENTIFIER = r"^kube(?:sim|ctl) [a-z-]+(?: [a-z-]+)?$|(?:^| )--?[a-z]|^[a-z]+[A-Z]\w*$|^\w+[._]\S+$"


class Index(msgspec.Struct, frozen=True, rename="camel"):
    """The data and the settings of a search. As JSON, it is the input of web/page/site/search_ranking.js."""

    results: list[Result]
    weights: dict[str, dict[int, int]]  # Term → position in `results` → weight.
    synonyms: dict[str, list[str]]
    filler_words: tuple[str, ...] = FILLER_WORDS
    negation: str = NEGATION
    endings: tuple[str, ...] = ENDINGS
    identifier: str = IDENTIFIER
    identifier_factor: float = 2.0  # For the reference, if the query is an identifier.
    alternative_factor: float = 0.8  # For a synonym, a completion or a corrected spelling.
    pair_factor: float = 0.5
    repetition_factor: float = 0.85  # For each better result of the same page, or the same kind of step.
    results_max: int = 12


def cached_index(pages: Mapping[str, Page], steps: Mapping[str, Path]) -> Index:
    """Like `build_index`, but it reuses a stored index of the same pages and steps."""
    contents = contents_of(steps)
    entry = CacheEntry("search", Index, {name: page.text for name, page in pages.items()}, contents)
    index = entry.load()
    if index is None:
        index = build_index(pages, steps)
        if contents_of(steps) == contents:  # Otherwise a teacher has saved a file in the meantime.
            entry.store(index)
    return index


def contents_of(steps: Mapping[str, Path]) -> dict[str, bytes]:
    """The file of each step that can be read."""
    contents = {}
    for step, path in steps.items():
        with suppress(OSError):
            contents[step] = read_file(path)
    return contents


def build_index(pages: Mapping[str, Page], steps: Mapping[str, Path]) -> Index:
    """A term weighs more the rarer it is, and the more prominent in the document."""
    documents = [*manual_documents(pages), *step_documents(steps)]
    average_length = fmean(len(document.body) for document in documents)
    frequencies: dict[str, dict[int, float]] = defaultdict(dict)
    for position, document in enumerate(documents):
        for term, frequency in term_frequencies(document, average_length).items():
            frequencies[term][position] = frequency
    kind_weights = [KIND_WEIGHTS.get(document.result.kind, 1) for document in documents]
    weak_stems = set(stems_of(WEAK_WORDS))
    weights = {}
    for term, found in frequencies.items():
        # The offset keeps an everyday word that happens to be rare here from outweighing the subject.
        rarity = math.log(1 + len(documents) / (len(found) + 10))
        if term in weak_stems:
            rarity *= WEAK_WORD_WEIGHT
        weights[term] = {
            position: math.ceil(30 * kind_weights[position] * rarity * frequency / (frequency + SATURATION))
            for position, frequency in found.items()
        }
    return Index([document.result for document in documents], weights, synonyms_by_stem())


def term_frequencies(document: Document, average_length: float) -> dict[str, float]:
    """How often each term occurs, where a title or a tag counts several times, and a long body counts less."""
    result = document.result
    body_weight = 1 / (1 - LENGTH_EFFECT + LENGTH_EFFECT * max(len(document.body) / average_length, 1))
    title_weight = 3 + 4 / max(len(stems_of(result.title)), 1)
    phrases = [(result.title, title_weight), *((tag, 3.0) for tag in document.tags.split(", "))]
    label_weight = 2.5 if result.target.startswith(SYMPTOMS_PAGE) else 0.7
    phrases.append((" ".join(ROW_LABEL.findall(document.body)), label_weight))
    summary_weight = 2 if result.kind == GLOSSARY else 1  # Any other summary is also part of the body.
    others = [(result.kind, 2), (result.page_title, 1), (result.summary, summary_weight), (document.body, body_weight)]
    frequencies: dict[str, float] = defaultdict(float)
    for text, weight in [*phrases, *others]:
        for stem, count in Counter(stems_of(text)).items():
            frequencies[stem] += weight * count**REPETITION_EXPONENT
        for stem in dict.fromkeys(part_stems_of(text)):
            frequencies[stem] += weight * PART_WEIGHT
    for text, weight in phrases:
        for pair in dict.fromkeys(pairs_of(stems_of(text)) + pairs_of(part_stems_of(text))):
            frequencies[pair] += weight
    frequencies[whole_title(stems_of(result.title.partition(" (")[0]))] = 2
    return frequencies
