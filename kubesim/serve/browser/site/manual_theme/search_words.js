// @ts-check
// Runs before Zensical's search worker, which requires every word of a query as the prefix of a word in the section.

/**
 * Reduces each query to its stems, as `kubesim manual` does. The build appends the call, with that command's rules.
 * @param {string[]} fillerWords
 * @param {string} ending
 */
// biome-ignore lint/correctness/noUnusedVariables: the build appends the call
function searchForStems(fillerWords, ending) {
  self.addEventListener("message", ({ data: { data: query } }) => {
    if (typeof query?.input !== "string") return;
    /** @type {string[]} */
    const words = query.input.toLowerCase().match(/[^\s?]+/g) ?? [];
    const nounsAndVerbs = words.filter((word) => !fillerWords.includes(word));
    query.input = (nounsAndVerbs.length ? nounsAndVerbs : words)
      .map((word) => word.replace(RegExp(ending), ""))
      .join(" ");
  });
}
