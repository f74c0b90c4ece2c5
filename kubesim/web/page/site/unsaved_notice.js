// @ts-check
// The line that says why progress is not saved. While the server is away, links stay on this page, which still works.

import { $, make, setText } from "../shared/dom.js";
import { canLeave, keepSaving } from "./progress.js";

export function watchSaving() {
  const notice = make("p", { id: "unsaved", role: "status" });
  let isDisconnected = false;
  $("notice").before(notice);
  keepSaving((problem, hasUnsaved) => {
    isDisconnected = Boolean(problem?.isDisconnected);
    const subject = hasUnsaved ? "Your progress is not saved yet" : "The next page cannot be opened yet";
    setText(notice, problem ? `${subject}: ${problem.text}` : "");
  });
  addEventListener("click", async (event) => {
    const anchor = /** @type {Element} */ (event.target).closest("a");
    if (!isDisconnected || anchor?.origin !== location.origin || anchor.target || anchor.download) return;
    event.preventDefault();
    if (await canLeave()) location.assign(anchor.href);
  });
}
