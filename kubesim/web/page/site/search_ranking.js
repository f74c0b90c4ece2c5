// @ts-check
// Finds the best results of a query. It mirrors site/search/ranking.py, which explains each function.

/** @typedef {{kind: string, target: string, title: string, summary: string, pageTitle: string}} Result */
/**
 * @typedef {object} Index See site/search/index.py.
 * @property {Result[]} results
 * @property {Record<string, Record<number, number>>} weights
 * @property {Record<string, string[]>} synonyms
 * @property {string[]} fillerWords
 * @property {string} negation
 * @property {string[]} endings
 * @property {string} identifier
 * @property {number} identifierFactor
 * @property {number} alternativeFactor
 * @property {number} pairFactor
 * @property {number} repetitionFactor
 * @property {number} resultsMax
 */

const CORRECTED_LENGTH_MIN = 5;

/** @param {Index} index @param {string} query */
export function search(index, query) {
  const scores = scoresOf(index, query);
  const found = [...scores.keys()].filter((position) => scores[position] > 0);
  const ranked = () => [...found].sort((first, second) => scores[second] - scores[first]);
  const factors = new Map();
  for (const position of ranked()) {
    const result = index.results[position];
    const group = result.pageTitle || result.kind;
    const factor = factors.get(group) ?? 1;
    scores[position] *= factor;
    factors.set(group, factor * index.repetitionFactor);
  }
  const best = ranked().slice(0, index.resultsMax);
  return best.map((position) => index.results[position]);
}

/** @param {Index} index @param {string} query */
function scoresOf(index, query) {
  const stems = stemsOf(index, query);
  const words = [...new Set(stems)].map((stem) => weightsOf(index, stem));
  const pairs = stems.slice(1).map((stem, at) => index.weights[stems[at] + stem] ?? {});
  if (stems.length) pairs.push(index.weights[`=${stems.join("")}`] ?? {});
  const isIdentifier = RegExp(index.identifier).test(query.trim());
  return index.results.map(({ kind }, position) => {
    const matched = words.filter((weights) => weights[position]);
    let score = 0;
    for (const weights of matched) score += weights[position];
    for (const weights of pairs) score += (weights[position] ?? 0) * index.pairFactor;
    score *= 4 + matched.length;
    return isIdentifier && kind === "reference" ? score * index.identifierFactor : score;
  });
}

/** @param {Index} index @param {string} text */
function stemsOf({ negation, fillerWords, endings }, text) {
  const normalized = text.toLowerCase().replace(RegExp(negation, "g"), "not");
  const words = [...(normalized.match(/[\p{L}\p{N}]+/gu) ?? [])];
  const meaningful = words.filter((word) => !fillerWords.includes(word));
  const searched = meaningful.length ? meaningful : words;
  return searched.map((word) => endings.reduce((stem, ending) => stem.replace(RegExp(ending), ""), word));
}

/** @param {Index} index @param {string} stem */
function weightsOf(index, stem) {
  const weights = { ...index.weights[stem] };
  for (const term of alternativesOf(index, stem)) {
    for (const [key, weight] of Object.entries(index.weights[term] ?? {})) {
      const position = Number(key);
      weights[position] = Math.max(weights[position] ?? 0, weight * index.alternativeFactor);
    }
  }
  return weights;
}

/** @param {Index} index @param {string} stem */
function alternativesOf(index, stem) {
  if (Object.hasOwn(index.synonyms, stem)) return index.synonyms[stem];
  if (Object.hasOwn(index.weights, stem)) return [];
  const similar = similarTerms(index, stem);
  if (!similar.length) {
    const beginning = stem.slice(0, -2);
    return beginning.length >= CORRECTED_LENGTH_MIN ? stemsOf(index, beginning) : [];
  }
  const counts = similar.map((term) => Object.keys(index.weights[term]).length);
  const most = Math.max(...counts);
  return similar.filter((_, at) => counts[at] === most);
}

/** @param {Index} index @param {string} stem */
function similarTerms(index, stem) {
  const spellings = stem.length >= CORRECTED_LENGTH_MIN ? shortened(stem) : [];
  const terms = Object.keys(index.weights).filter((term) => term[0] === stem[0]);
  return terms.filter((term) => term.startsWith(stem) || shortened(term).some((each) => spellings.includes(each)));
}

/** @param {string} word */
function shortened(word) {
  return Array.from({ length: word.length + 1 }, (_, at) => word.slice(0, at) + word.slice(at + 1));
}
