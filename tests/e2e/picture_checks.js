// @ts-check
// Checks that run in the page. Each returns a list of the problems that it found at the moment that is shown.

/** @param {string} selector @param {ParentNode} root */
const all = (selector, root = document) => [...root.querySelectorAll(selector)];
/** @param {string} selector @param {ParentNode} root */
const textOf = (selector, root = document) => root.querySelector(selector)?.textContent ?? "";

/** The ready counter and the counts of the ownership tree agree with the Pods that are drawn. */
function wrongCounters() {
  const problems = [];
  const drawn = new Set(all(".node .pod[data-state=running]").map((pod) => pod.getAttribute("data-show"))).size;
  const counter = Number.parseInt(textOf("#score"), 10);
  if (counter !== drawn) problems.push(`the counter says ${counter}, and ${drawn} ready Pods are drawn`);
  for (const card of all("[data-owner]")) {
    const ready = textOf(".cm-counts", card).match(/(\d+) ready/)?.[1];
    const dots = all(".cm-dot[data-state=running]", card.parentNode ?? card).length;
    if (ready && Number(ready) !== dots) problems.push(`${card.textContent} has ${dots} ready Pods`);
  }
  return problems;
}

/** The box in which the narration's name for an actor belongs. @param {string} actor */
function expectedBox(actor) {
  if (actor.includes("kubelet")) return `node/${actor.split("/")[1] ?? ""}`;
  if (/^(cloud-controller-manager|cluster-autoscaler|disk-csi-controller)$/.test(actor)) return "clients";
  if (/controller|garbage-collector|autoscaler|-binder|-publisher/.test(actor)) return "controller-manager";
  return ["scheduler", "etcd", "apiserver"].find((name) => actor.replace("kube-", "").startsWith(name)) ?? "clients";
}

/** Only the box of the current line's actor is marked as acting, and a client is listed under its own name. */
function misplacedActors() {
  const actor = document.querySelector(".line.is-now .who")?.firstChild?.textContent ?? "";
  const isOfSeveralKubelets = actor.startsWith("kubelet/") && /, and \d+ more/.test(textOf(".line.is-now"));
  const expected = isOfSeveralKubelets ? "node/" : expectedBox(actor);
  const acting = all("[data-part].is-writing").map((box) => box.getAttribute("data-part") ?? "");
  const problems = acting.filter((box) => !box.startsWith(expected)).map((box) => `${actor} is drawn in ${box}`);
  if (/kubelet/.test(textOf(".cm-actor"))) problems.push("a kubelet is named in the controller manager");
  if (all('[data-wire="clients"] .is-request').length && !textOf(".clients .is-acting")) {
    problems.push(`${actor} is not listed as a client`);
  }
  return problems;
}

/** Every arrow has a label, and no arrow crosses a label or a box. */
function badArrows() {
  const obstacles = all(".arrow span, .part, .node").map((each) => each.getBoundingClientRect());
  return all(".arrow").flatMap((arrow) => {
    const line = arrow.querySelector("i")?.getBoundingClientRect();
    if (!line || !arrow.textContent) return ["an arrow has no label"];
    const crosses = (/** @type {DOMRect} */ box) =>
      line.left < box.right && box.left < line.right && line.top + 1 < box.bottom && box.top + 1 < line.bottom;
    return obstacles.some(crosses) ? [`the arrow "${arrow.textContent}" crosses a text`] : [];
  });
}

/** The number of different arrangements of the boxes at every fifth line. They must not move while a lesson plays. */
function countLayouts() {
  const lines = all(".line button").filter((_, number) => number % 5 === 0);
  const layouts = lines.map((button) => {
    if (button instanceof HTMLElement) button.click();
    return JSON.stringify(all(".part").map((box) => box.getBoundingClientRect()));
  });
  return new Set(layouts).size;
}

/** The containers of the whole picture that would have to be scrolled. */
const overflowing = () =>
  all(".page, .cluster")
    .filter((each) => each.scrollHeight > each.clientHeight + 1)
    .map((each) => each.className);

/** Shows every narration line in turn. @param {(() => string[])[]} checks */
function checkEveryLine(...checks) {
  return all(".line button").flatMap((button) => {
    if (button instanceof HTMLElement) button.click();
    return checks.flatMap((check) => check()).map((problem) => `${button.textContent}: ${problem}`);
  });
}

void Object.assign(globalThis, {
  checks: { wrongCounters, misplacedActors, badArrows, countLayouts, overflowing, checkEveryLine },
});
