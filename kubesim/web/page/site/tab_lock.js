// @ts-check
// Only one tab saves a cluster: the one that holds its lock.

const ANSWER_SECONDS = 0.3; // How long another tab has to report that it has the lock.

/**
 * Takes the lock until the page is left. Returns false if another tab still has it after `seconds`.
 * @param {string} name @param {number} seconds @returns {Promise<boolean>}
 */
export function takeLock(name, seconds) {
  if (!navigator.locks) return isFirstOnChannel(name); // Only pages from HTTPS and localhost have locks.
  const options = seconds ? { signal: AbortSignal.timeout(seconds * 1000) } : { ifAvailable: true };
  return new Promise((resolve) => {
    const hold = (/** @type {Lock | null} */ lock) => {
      resolve(Boolean(lock));
      return lock && untilLeft();
    };
    navigator.locks.request(name, options, hold).catch((error) => resolve(error.name === "SecurityError"));
  });
}

/**
 * What a tab does when it gets the lock from another one.
 * @param {{hasOtherChanged: boolean, hasThisChanged: boolean}} work Since this tab has loaded the cluster.
 */
export function takeOverAction({ hasOtherChanged, hasThisChanged }) {
  if (!hasOtherChanged) return "save";
  return hasThisChanged ? "ask" : "reload";
}

const untilLeft = () => new Promise((resolve) => addEventListener("pagehide", resolve));

/** @param {string} name @returns {Promise<boolean>} */
async function isFirstOnChannel(name) {
  const channel = new BroadcastChannel(name);
  const isFirst = await new Promise((resolve) => {
    channel.onmessage = ({ data }) => data === "taken" && resolve(false);
    channel.postMessage("request");
    setTimeout(resolve, ANSWER_SECONDS * 1000, true);
  });
  channel.onmessage = ({ data }) => data === "request" && channel.postMessage("taken");
  if (isFirst) untilLeft().then(() => channel.close());
  else channel.close();
  return isFirst;
}
