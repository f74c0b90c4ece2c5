// @ts-check
// Opens the workspace on a cluster that runs in the test's process. The test carries the messages in both directions.

import { Workspace } from "../../../kubesim/web/page/workspace/workspace.js";

/** @type {object[]} */
const requests = [];
/** @type {((message: any) => void)[]} */
const receivers = [];
/** @type {Record<string, (value: any) => void>} */
const hearers = {};

/** @param {string} path */
async function ask(path, body = {}) {
  if (path === "do/course") return {};
  requests.push({ number: -1 - receivers.length, path, body }); // The test's requests have positive numbers.
  const { answer, error } = await new Promise((resolve) => receivers.push(resolve));
  if (error) throw new Error(error);
  return answer;
}

/** Delivers the cluster's messages, and returns the page's new requests. @param {Record<string, any>[]} messages */
async function exchange(messages) {
  for (const message of messages) {
    if (message.number < 0) receivers[-1 - message.number](message);
    for (const [name, hear] of Object.entries(hearers)) if (name in message) hear(message[name]);
  }
  await new Promise((resolve) => setTimeout(resolve));
  return requests.splice(0);
}

const addressOf = (/** @type {string} */ name) => new URL(name, location.href).href;
const workspace = new Workspace({ ask, hearers, addressOf, hasPackages: async () => true });
Object.assign(window, { exchange });
workspace.show("", "text");
