// @ts-check
// Reads the grid of workloads as a user does: by the positions of its texts and Pods.

/** Each row's key, name, count, top edge and Pods. A Pod is its key, or "" if it is only counted. */
// biome-ignore lint/correctness/noUnusedVariables: The tests call it.
function drawnRows() {
  /** @param {Element} element @param {string} name */
  const attribute = (element, name) => element.getAttribute(name) ?? "";
  /** @param {Element} element */
  const centreOf = (element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return { x: x + width / 2, y: y + height / 2 };
  };
  return [...document.querySelectorAll("#figure > g:has(> rect[data-object^='Node '])")].flatMap((block) => {
    const boxes = [...block.querySelectorAll(":scope > rect[data-object]")];
    const nodes = boxes.filter((each) => attribute(each, "data-object").startsWith("Node "));
    /** @param {number} x */
    const nodeAt = (x) => {
      const node = nodes.find((each) => Math.abs(centreOf(each).x - x) < each.getBoundingClientRect().width / 2);
      return node ? attribute(node, "data-object").replace("Node ", "") : "";
    };
    const rows = boxes.filter((each) => attribute(each, "data-object").includes("/"));
    return rows.map((row) => {
      const { top, bottom, left, right } = row.getBoundingClientRect();
      const isInRow = (/** @type {Element} */ each) => centreOf(each).y > top && centreOf(each).y < bottom;
      const texts = [...block.querySelectorAll(":scope > text")]
        .filter((each) => isInRow(each) && centreOf(each).x < right)
        .map((each) => each.textContent ?? "");
      const pods = [...block.querySelectorAll(":scope > g[data-object]")].filter(isInRow).flatMap((symbol) => {
        const node = nodeAt(centreOf(symbol).x);
        if (symbol.hasAttribute("data-letter")) return [[node, attribute(symbol, "data-object")]];
        return Array(Number.parseInt(attribute(symbol, "aria-label"), 10)).fill([node, ""]);
      });
      const count = texts.find((each) => /^\d+\/\d+$/.test(each)) ?? "";
      const isDown = attribute(row, "aria-label").endsWith(", down");
      return { key: attribute(row, "data-object"), name: texts[0], count, isDown, pods, place: [left, top] };
    });
  });
}

/** The layout problems, without the labels of messages: which ones are shown depends on when a CronJob has run. */
// biome-ignore lint/correctness/noUnusedVariables: The tests call it.
function gridProblems() {
  const labels = [...document.querySelectorAll("#figure > g:has(> rect):not(:has([data-object]))")];
  for (const label of labels) label.remove();
  const problems = figureProblems(14);
  document.querySelector("#figure")?.append(...labels);
  return problems;
}
