// @ts-check
// The command of the editor's Apply button.

const KUSTOMIZATION = /(^|\/)(kustomization\.ya?ml|Kustomization)$/;
const FOR_OTHER_TOOLS = /(^|\/)((docker-)?compose|Chart)\.ya?ml$/;

/** @param {string} path */
export const isYamlOrJson = (path) => /\.(ya?ml|json)$/.test(path);

/** "" for a file that kubectl cannot apply. @param {string} path Relative to the home directory. */
export function applyCommand(path) {
  if (KUSTOMIZATION.test(path)) return `kubectl apply -k ${inHome(path.replace(KUSTOMIZATION, ""))}`;
  return isYamlOrJson(path) && !FOR_OTHER_TOOLS.test(path) ? `kubectl apply -f ${inHome(path)}` : "";
}

/** @param {string} path */
const inHome = (path) => `~/${/^[\w./-]*$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`}`;
